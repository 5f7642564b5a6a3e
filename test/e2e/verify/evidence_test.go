//go:build integration

package verify

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// unauditedMirror has no audits during a test, so only evidence can cause a comparison.
const unauditedMirror = "mirror: true, auto_repair: {delay: 200ms, load: 100%}"

// startAsking runs a command until it asks, and returns the function that answers yes.
func (p *pipeline) startAsking(line string) (confirm func()) {
	p.t.Helper()
	cmd := process.Command(p.t, append(strings.Fields(line), "-c", p.file, "--admin", p.child.Admin())...)
	stdin, _ := cmd.StdinPipe()
	stdout, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	output, shown := bufio.NewReader(stdout), ""
	for !strings.HasSuffix(shown, "Type yes to continue:") {
		part, err := output.ReadString(':')
		if shown += part; err != nil {
			p.t.Fatalf("%s did not ask: %v\n%s", line, cmd.Wait(), shown)
		}
	}
	return func() {
		p.t.Helper()
		_, _ = io.WriteString(stdin, "yes\n") // Wait reports a command that has ended
		rest, _ := io.ReadAll(output)
		if err := cmd.Wait(); err != nil {
			p.t.Fatalf("%s: %v\n%s%s", line, err, shown, rest)
		}
	}
}

func TestChoiceCoversOnlyWhatWasShown(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("a", "b", "c", "d")...)
	p.start("snapshot", p.flatSink("k", "", unauditedMirror))
	p.awaitProofs()

	p.exec("DROP TABLE a")
	p.reach("k", "a", admin.TableNeedsApproval, "dropped")
	confirm := p.startAsking("recover --choice delete")
	p.exec("DROP TABLE b")
	p.reach("k", "b", admin.TableNeedsApproval, "dropped")
	confirm()
	p.awaitNotes("the deletes", func(n admin.SinkNotes) bool { return len(n.Drift) < 2 })
	p.holds("k.a", "")
	p.reach("k", "b", admin.TableNeedsApproval, "dropped")
	p.holds("k.b", "1 2 3")

	confirm = p.startAsking("recover --choice acknowledge")
	p.exec("DROP TABLE c")
	p.reach("k", "c", admin.TableNeedsApproval, "dropped")
	confirm()
	p.awaitDrift("k", "c drop")

	// A script can approve before the keys are counted.
	p.exec("DROP TABLE d")
	p.catchUp(1)
	p.control("recover --choice delete --yes")
	p.awaitDrift("k")
	p.holds("k.b", "1 2 3")
	p.holds("k.d", "")
}

// useAccount makes the pipeline log in with an account of its own that may read only these objects.
func (p *pipeline) useAccount(objects ...string) (account string) {
	p.mysql.ReplUser = p.db[max(0, len(p.db)-16):]
	account = "'" + p.mysql.ReplUser + "'@'%'"
	p.exec("CREATE USER "+account+" IDENTIFIED BY '"+p.mysql.ReplPassword+"'", "GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO "+account)
	p.t.Cleanup(func() { p.exec("DROP USER " + account) })
	for _, object := range objects {
		p.exec("GRANT SELECT ON " + object + " TO " + account)
	}
	return account
}

// threeLevels has the tables top, middle and leaf, whose rows 1 to 3 refer to those above.
func threeLevels() []string {
	child := "CREATE TABLE %s (id INT PRIMARY KEY, v INT NOT NULL, FOREIGN KEY (v) REFERENCES %s (id) ON DELETE CASCADE)"
	return append(threeRows("top"), fmt.Sprintf(child, "middle", "top"), fmt.Sprintf(child, "leaf", "middle"),
		"INSERT INTO middle SELECT * FROM top", "INSERT INTO leaf SELECT * FROM top")
}

func TestLostGrantFailsRunOnceAndVerify(t *testing.T) {
	t.Parallel()
	for _, kind := range testenv.ByTier([]string{"mysql"}, []string{"mysql", "mysql57", "mariadb"}) {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			p := newPipeline(t, testenv.MySQL(t, kind), threeLevels()...)
			account := p.useAccount("$DB.*")
			p.configure("snapshot", p.flatSink("k", "", unauditedMirror), p.flatSink("plain", "", "tombstones: true"))
			p.command(0, "", "run --once")

			p.exec("REVOKE SELECT ON $DB.* FROM "+account, "GRANT SELECT ON $DB.top TO "+account, "DELETE FROM top WHERE id = 1")
			grant := p.expand("GRANT SELECT ON `$DB`.`middle` TO ")
			log := p.command(1, "", "run --once").stderr
			if _, failure, _ := strings.Cut(log, "ENGINE_INCOMPLETE"); !strings.Contains(failure, grant) {
				t.Errorf("the error does not name the grant:\n%s", log)
			}
			for line, code := range map[string]int{"verify --sink k": 1, "verify --sink plain": 0, "recover": 0} {
				if o := p.command(code, "", line); !strings.Contains(o.stdout+o.stderr, grant) || strings.Contains(o.stdout, "its topic") {
					t.Errorf("%s does not name the grant:\n%s%s", line, o.stdout, o.stderr)
				}
			}
			p.holds("k.leaf", "1 2 3")

			p.exec("GRANT SELECT ON $DB.* TO " + account)
			p.command(0, "", "run --once")
			p.holds("k.middle", "2 3")
			p.holds("k.leaf", "2 3")
		})
	}
}

func TestUnreadableTablesCannotConverge(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeLevels()...)
	account := p.useAccount("$DB.top", "$DB.middle", "$DB.leaf")
	p.start("snapshot", p.flatSink("k", "", unauditedMirror))
	p.awaitProofs()

	// The source hides the table, but it is not gone.
	p.exec("REVOKE SELECT ON $DB.middle FROM "+account, "DELETE FROM top WHERE id = 1")
	middle := p.reach("k", "middle", admin.TableCannotConverge, "cannot read the table")
	if leaf := p.reach("k", "leaf", admin.TableCannotConverge, "unseen"); leaf.Fix != middle.Fix {
		t.Errorf("the fixes differ: %q and %q", middle.Fix, leaf.Fix)
	}
	p.exec("DELETE FROM top WHERE id = 2", // the stream no longer sees this cascade
		"CREATE TABLE later (id INT PRIMARY KEY, v INT, FOREIGN KEY (v) REFERENCES top (id) ON DELETE CASCADE)", "INSERT INTO later VALUES (3, 3)",
		"CREATE TABLE passing (id INT PRIMARY KEY)", "DROP TABLE passing")
	later := p.reach("k", "later", admin.TableCannotConverge, "cannot read the table")

	p.exec(middle.Fix, later.Fix)
	p.endsEqual("k", "middle", "3")
	p.endsEqual("k", "leaf", "3")
	p.endsEqual("k", "later", "3")
	p.cascadeByKey("DELETE FROM top") // the stream knows the foreign keys again
	for _, table := range []string{"middle", "leaf", "later"} {
		p.holds("k."+table, "")
	}
}

func TestNewHashSecretEndsEqual(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (id INT PRIMARY KEY, v VARCHAR(64))", "INSERT INTO t VALUES (1, 'a')")
	sink := func(secret string) string {
		return p.flatSink("k", "", unauditedMirror+", columns: [{table: $DB.t, hash: [v], hash_secret: "+secret+"}]")
	}
	p.start("snapshot", sink("first"))
	p.awaitProofs()
	before := p.liveValues("k.t", "v")
	p.child.WriteConfig(p.configure("snapshot", sink("second")))
	p.control("reload")
	p.reach("k", "t", admin.TableEqual, "")
	if after := p.liveValues("k.t", "v"); after == before {
		t.Errorf("the table is equal, but its topic still has %s", after)
	}
	p.expect(0, "--strict", nil)
}

func TestTruncateMessageRemovesNoKey(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("t")...)
	p.start("snapshot", p.kafka("k", "sequenced", unauditedMirror+", codec: debezium, debezium: {skipped.operations: none}"))
	p.awaitProofs()
	p.exec("TRUNCATE t")
	p.awaitProofs()
	p.awaitNotes("three deletes", func(n admin.SinkNotes) bool { return n.Checked[0].Deletes == 3 })
}

func TestVerifyEndsEqualAndStartsNothing(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeLevels()...)
	sink := p.flatSink("k", "", unauditedMirror)
	p.start("snapshot", sink)
	p.awaitProofs()
	p.unlogged("DELETE FROM leaf WHERE id = 3")

	p.child.Stop()
	if log := p.command(1, "", "verify").stderr; !strings.Contains(log, "unchanged") {
		t.Errorf("verify does not say that the state is unchanged:\n%s", log)
	}
	p.start("snapshot", sink)
	p.reach("k", "leaf", admin.TableEqual, "")

	p.run(1, "", "")
	state := p.reach("k", "leaf", admin.TableUnchecked, "verify found differences")
	if out := p.control("status"); !strings.Contains(out, "2 equal, 1 unchecked") || !strings.Contains(out, "--repair --delete-extra") {
		t.Errorf("status:\n%s", out)
	}
	p.restartWith(sink)
	p.exec("DELETE FROM top WHERE id = 1")
	p.catchUp(1)
	p.awaitDrift("k")
	p.reach("k", "leaf", admin.TableUnchecked, "verify found differences")
	p.holds("k.leaf", "2 3") // it may be the last good copy

	p.runPrinted(state)
	p.endsEqual("k", "leaf", "2")
}

func (p *pipeline) setCleanupPolicy(topic, policy string) {
	p.t.Helper()
	altered, err := testenv.Kafka(p.t).Admin().AlterTopicConfigs(p.t.Context(), []kadm.AlterConfig{{Name: "cleanup.policy", Value: &policy}}, p.db+"."+topic)
	if err != nil || altered[0].Err != nil {
		p.t.Fatal(err, altered)
	}
}

// trim deletes the messages of a topic that is not compacted, as retention would.
func (p *pipeline) trim(topic string) {
	p.t.Helper()
	kafka := testenv.Kafka(p.t).Admin()
	p.child.Await("the deletion", patience, func(*admin.Report) bool { // the broker may not have the new policy yet
		ends, err := kafka.ListEndOffsets(p.t.Context(), p.db+"."+topic)
		if err != nil {
			p.t.Fatal(err)
		}
		deleted, err := kafka.DeleteRecords(p.t.Context(), ends.Offsets())
		return err == nil && deleted.Error() == nil
	})
}

func TestKafkaTopicThatLostMessages(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("t")...)
	p.start("snapshot", p.flatSink("k", "", unauditedMirror))
	p.awaitProofs()

	p.setCleanupPolicy("k.t", "delete")
	p.reach("k", "t", admin.TableEqual, "expires messages")
	if out := p.control("status"); !strings.Contains(out, "cleanup.policy=compact") {
		t.Errorf("status lacks the command:\n%s", out)
	}
	p.trim("k.t")
	if state := p.reach("k", "t", admin.TableCannotConverge, "3 rows have no message"); !strings.Contains(state.Fix, "cleanup.policy=compact") {
		t.Errorf("the fix is %q", state.Fix)
	}
	p.setCleanupPolicy("k.t", "compact")
	p.awaitNotes("the refill", func(n admin.SinkNotes) bool { return n.Checked[0].Rows == 3 && n.Tables[0].State == admin.TableEqual })

	// Nothing but the offsets shows a loss while binlogmq is stopped.
	p.setCleanupPolicy("k.t", "delete")
	p.control("pause")
	p.trim("k.t")
	p.child.Stop()
	p.setCleanupPolicy("k.t", "compact")
	p.command(0, "", "resume")
	p.command(0, "", "run --once")
	if out := p.command(0, "", "verify --strict").stdout; !strings.Contains(out, "3 equal, 0 missing") {
		t.Errorf("verify:\n%s", out)
	}
}

func TestPulsarTopicThatLostMessages(t *testing.T) {
	t.Parallel()
	testenv.FullOnly(t)
	broker := testenv.NewPulsar(t, "defaultRetentionTimeInMinutes=0", "defaultRetentionSizeInMB=0",
		"brokerDeduplicationSnapshotFrequencyInSeconds=1", "brokerDeduplicationSnapshotIntervalSeconds=1")
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("kept", "lost")...)
	topic := func(table string) string { return "persistent://public/default/" + p.db + "." + table }
	p.start("snapshot", fmt.Sprintf(`{name: p, topic: %q, codec: flat, pulsar: {url: %q, admin_url: %q, hold: {time: 24h}}, %s}`,
		topic("{table}"), broker.URL, broker.AdminURL, unauditedMirror))
	proofs := p.awaitProofs()

	broker.Compact(topic("kept"))
	broker.Admin(http.MethodPost, topic("lost")+"/compactionThreshold", "0")
	if state := p.reach("p", "lost", admin.TableEqual, "expires messages"); !strings.Contains(state.Fix, "set-compaction-threshold") {
		t.Errorf("the fix is %q", state.Fix)
	}
	lost := "p/" + p.db + ".lost"
	proofs[lost] = p.awaitProofs()[lost] // the new policy has caused a comparison too
	trim := func(table string, subscriptions ...string) {
		for _, name := range subscriptions {
			if strings.Contains(broker.Admin(http.MethodGet, topic(table)+"/subscriptions", ""), name) {
				broker.Admin(http.MethodPost, topic(table)+"/subscription/"+name+"/skip_all", "")
			}
		}
		broker.ReloadCompacted(topic(table))
		p.child.Await("the trimmed ledgers of "+table, patience, func(*admin.Report) bool {
			stats := broker.Admin(http.MethodGet, topic(table)+"/stats", "") // loads the topic
			broker.Admin(http.MethodPost, topic(table)+"/trim", "")
			return strings.Contains(stats, `"storageSize":0,`)
		})
	}
	trim("kept", "binlogmq-hold")
	trim("lost", "binlogmq-hold", "__compaction")
	p.child.Await("a new comparison", patience, func(*admin.Report) bool { return !p.awaitProofs()[lost].Equal(proofs[lost]) })
	broker.Admin(http.MethodPost, topic("lost")+"/compactionThreshold", "67108864")
	if kept := "p/" + p.db + ".kept"; !p.awaitProofs()[kept].Equal(proofs[kept]) {
		t.Error("compaction and the end of hold caused a comparison")
	}
	p.expect(0, "--strict", nil)
}

func TestMissingReadOnTopicShowsItsCommand(t *testing.T) {
	t.Parallel()
	testenv.FullOnly(t)
	kafka := testenv.NewSecureKafka(t, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS")
	allow := func(operations ...kadm.ACLOperation) {
		acls := kadm.NewACLs().Topics("*").ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:" + kafka.User).AllowHosts("*").Operations(operations...)
		if _, err := kafka.Admin().CreateACLs(t.Context(), acls); err != nil {
			t.Fatal(err)
		}
	}
	allow(kadm.OpWrite, kadm.OpDescribe, kadm.OpCreate)
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeLevels()...)
	sink := fmt.Sprintf(`{name: k, codec: flat, kafka: {brokers: %q, sasl: {mechanism: plain, user: %q, password: %q}}, %s}`, kafka.SASL, kafka.User, kafka.Password, unauditedMirror)
	p.configure("snapshot", sink)
	if out := p.command(0, "", "check").stdout; !strings.Contains(out, "--operation Read") {
		t.Errorf("check does not name the permission:\n%s", out)
	}
	p.start("snapshot", sink)
	p.exec("DELETE FROM top WHERE id = 1")
	if state := p.reach("k", "leaf", admin.TableCannotConverge, "may not read its topic"); !strings.Contains(state.Fix, "--operation Read --topic "+p.db+".leaf") {
		t.Errorf("the fix is %q", state.Fix)
	}
	allow(kadm.OpRead)
	p.reach("k", "middle", admin.TableEqual, "")
	p.reach("k", "leaf", admin.TableEqual, "")
	p.expect(0, "--strict", nil)
}
