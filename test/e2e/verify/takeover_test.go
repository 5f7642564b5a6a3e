//go:build integration

package verify

import (
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// brokerCommands returns the lines that a user can paste.
func brokerCommands(output string) (lines []string) {
	for line := range strings.Lines(output) {
		if line = strings.TrimSpace(line); strings.HasPrefix(line, "kafka-configs.sh ") || strings.HasPrefix(line, "pulsar-admin ") {
			lines = append(lines, line)
		}
	}
	return lines
}

// followTopicCommands turns a change log into a mirror. reload, check and status must print the same block,
// and ask for nothing after it has run.
func (p *pipeline) followTopicCommands(mirror string, lines int, run func(script string)) {
	p.t.Helper()
	p.child.WriteConfig(p.configure("snapshot", mirror))
	block := brokerCommands(p.control("reload"))
	if len(block) != lines {
		p.t.Fatalf("reload prints %d commands, want %d:\n%s", len(block), lines, strings.Join(block, "\n"))
	}
	p.awaitNotes("the commands", func(n admin.SinkNotes) bool { return len(n.Warnings) > 0 })
	for name, output := range map[string]string{"check": p.command(0, "", "check").stdout, "status": p.control("status")} {
		if !slices.Equal(brokerCommands(output), block) {
			p.t.Errorf("%s lacks the commands of reload, %q:\n%s", name, block, output)
		}
	}
	run(strings.Join(block, "\n"))
	p.awaitNotes("no further request", func(n admin.SinkNotes) bool {
		asks := func(t admin.TableState) bool { return t.Fix != "" && !strings.HasSuffix(t.Table, ".keyless") }
		return len(n.Warnings) == 0 && !slices.ContainsFunc(n.Tables, asks)
	})
	p.checkSays("!MIRROR_TOPIC_SETTINGS", "!erase_within", "!compaction.lag", "!cleanup.policy", "!pulsar-admin")
}

// runKafkaConfigs has a shell read a script, and applies its commands without a JVM for each.
func runKafkaConfigs(t *testing.T, script string) {
	const printTopicAndSettings = "kafka-configs.sh() { echo \"$7 $9\"; }\n"
	out, err := exec.Command("bash", "-ec", printTopicAndSettings+script).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	kafka := testenv.Kafka(t).Admin()
	for line := range strings.Lines(string(out)) {
		topic, settings, _ := strings.Cut(strings.TrimSpace(line), " ")
		var configs []kadm.AlterConfig
		for setting := range strings.SplitSeq(settings, ",") {
			name, value, _ := strings.Cut(setting, "=")
			configs = append(configs, kadm.AlterConfig{Name: name, Value: &value})
		}
		if altered, err := kafka.AlterTopicConfigs(t.Context(), configs, topic); err != nil || altered[0].Err != nil {
			t.Fatal(line, err, altered)
		}
	}
}

func TestMirrorTakesOverKafkaTopics(t *testing.T) {
	t.Parallel()
	others := testenv.ByTier(1, 100) // most checks read only the first 100 topics
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE keyless (n INT)", "INSERT INTO keyless VALUES (1)",
		"CREATE TABLE people (id INT PRIMARY KEY, email VARCHAR(50), password VARCHAR(50))",
		fmt.Sprintf("INSERT INTO people SELECT n, IF(n > 1, '%s', '%s'), 'secret' FROM %s", erasedEmail, keptEmail, numbers(150)),
		"CREATE TABLE names (name VARCHAR(9) COLLATE utf8mb4_general_ci PRIMARY KEY)", "INSERT INTO names VALUES ('Ada'), ('Bob')")
	for i := range others {
		p.exec(threeRows(fmt.Sprint("t", i))...)
	}
	sink := func(settings string) string {
		return fmt.Sprintf(`{name: k, topic: "$DB.{table}", codec: maxwell, kafka: {brokers: %q, topics: {partitions: 1}}, %s}`, testenv.Kafka(t).Bootstrap[0], settings)
	}
	p.start("snapshot", sink(changeLog))
	p.exec("DELETE FROM people WHERE id > 1", // more than max_deletes
		"UPDATE names SET name = 'ada' WHERE name = 'Ada'", "DELETE FROM names WHERE name = 'Bob'")
	p.catchUp(1)
	p.says(0, "", "--tables $DB.people --key 2", "The row's values remain in the last message")

	p.followTopicCommands(sink(unauditedMirror+", columns: [{table: $DB.people, exclude: [password]}]"), others+2, func(script string) { runKafkaConfigs(t, script) })
	p.reach("k", "people", admin.TableEqual, "")
	p.reach("k", "names", admin.TableEqual, "")
	p.expectText(p.run(0, "", "--tables $DB.people --key 2").stdout, "tombstone", "needs no further message", "!remain in the last message")

	// A consumer's database may ignore the case of keys, so the tombstone for Ada must not be the last word on ada.
	compacted := func(table string) (values []string) {
		last := map[string]string{}
		consume.Kafka(t, testenv.Kafka(t).Bootstrap, p.db+"."+table, true, func(m workload.Message) { last[strings.ToLower(string(m.Key))] = string(m.Value) })
		for _, value := range last {
			if value != "" {
				values = append(values, value)
			}
		}
		return values
	}
	for table, want := range map[string]string{"people": keptEmail, "names": `"ada"`} {
		if values := compacted(table); len(values) != 1 || !strings.Contains(values[0], want) {
			t.Errorf("compaction would leave %.300q of %s", values, table)
		}
	}
}

func TestMirrorTakesOverPulsarTopics(t *testing.T) {
	testenv.FullOnly(t) // pulsar-admin needs a JVM
	t.Parallel()
	broker := testenv.Pulsar(t)
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("t")...)
	namespace := "public/" + p.db
	broker.Admin(http.MethodPut, "namespaces/"+namespace, "{}")
	broker.Admin(http.MethodPost, "namespaces/"+namespace+"/deduplication", "true")
	broker.Admin(http.MethodPost, "namespaces/"+namespace+"/retention", `{"retentionTimeInMinutes": -1, "retentionSizeInMB": -1}`)
	sink := func(settings string) string {
		return fmt.Sprintf(`{name: p, topic: "persistent://%s/{table}", codec: maxwell, pulsar: {url: %q, admin_url: %q}, %s}`, namespace, broker.URL, broker.AdminURL, settings)
	}
	p.start("snapshot", sink(changeLog))
	p.exec("DELETE FROM t WHERE id = 2")
	p.catchUp(1)

	p.followTopicCommands(sink(unauditedMirror), 3, broker.RunAdminScript)
	p.reach("p", "t", admin.TableEqual, "")
	p.expectText(p.run(0, "", "--tables $DB.t --key 2").stdout, "!remain in the last message")
	p.expect(0, "--strict", nil)
}

// TestUnreachableKeysKeepTheirRecords has a topic that has lost its keys, and one in which two tables have the same.
func TestUnreachableKeysKeepTheirRecords(t *testing.T) {
	t.Parallel()
	const lost, collide = "may have lost the keys", "another table of the topic has the keys"
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("parent")...)
	p.exec("CREATE TABLE child (id INT PRIMARY KEY, v INT, FOREIGN KEY (v) REFERENCES parent (id) ON DELETE CASCADE)")
	sinks := func(settings string) []string {
		shared := strings.Replace(p.kafka("shared", "sequenced", settings), ".{table}", "", 1)
		return []string{p.kafka("k", "sequenced", settings), shared}
	}
	p.start("snapshot", sinks(changeLog)...)
	p.exec("INSERT INTO child VALUES (2, 1), (3, 2), (4, 3)", "UPDATE parent SET v = 0")
	p.catchUp(2)
	p.trim("k.child")

	p.exec("DELETE FROM parent WHERE id = 1")
	p.catchUp(2)
	p.says(0, "", "--tables $DB.child --repair --delete-extra --yes", lost, collide, "--choice acknowledge")
	p.awaitDrift("k", "child cascade")
	p.awaitDrift("shared", "child cascade")
	p.expectText(p.control("status"), lost, collide, "--choice acknowledge", "!--delete-extra")
	p.control("recover --choice acknowledge --yes")
	p.awaitDrift("k")

	p.child.Stop()
	p.start("latest", sinks(promptly)...)
	p.exec("DELETE FROM parent WHERE id = 2")
	p.awaitNotes("records that no repair clears", func(n admin.SinkNotes) bool {
		return len(n.Drift) == 1 && !n.Drift[0].Automatic && strings.Contains(n.Drift[0].Detail, "no delete for them")
	})

	// A mirror fills the topic. That cannot bring the lost keys back, but later cascades find theirs.
	p.child.Stop()
	p.setCleanupPolicy("k.child", "compact")
	p.start("latest", p.kafka("k", "sequenced", unauditedMirror))
	p.awaitNotes("the fill", func(n admin.SinkNotes) bool {
		return slices.ContainsFunc(n.Checked, func(c admin.CheckedTable) bool { return c.Table == p.db+".child" && c.Rows == 1 && !c.Equal.IsZero() })
	})
	_, command, _ := strings.Cut(p.reach("k", "child", admin.TableCannotConverge, lost).Fix, "then run: ")
	p.runPrinted(admin.TableState{Fix: command})
	p.exec("DELETE FROM parent WHERE id = 3")
	p.catchUp(1)
	p.awaitDrift("k")
	p.holds("k.child", "")
}
