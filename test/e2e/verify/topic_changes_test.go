//go:build integration

package verify

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// pulsarTopicOfT is the admin path of the topic that everyDelivery gives table t.
func (p *pipeline) pulsarTopicOfT() string { return "persistent://public/default/" + p.db + ".p.t" }

func (p *pipeline) kafkaTopicsOfT() []string {
	return strings.Fields(p.expand("$DB.s.t $DB.x.t $DB.a.t"))
}

func (p *pipeline) growTopics(count int) {
	p.t.Helper()
	k := testenv.Kafka(p.t)
	if res, err := k.Admin().UpdatePartitions(p.t.Context(), count, p.kafkaTopicsOfT()...); err != nil || res.Error() != nil {
		p.t.Fatal(err, res)
	}
	k.Topic(1) // the broker applies changes in order
	testenv.Pulsar(p.t).Admin(http.MethodPost, p.pulsarTopicOfT()+"/partitions", fmt.Sprint(count))
}

func (p *pipeline) deleteTopicsOfT() {
	p.t.Helper()
	k := testenv.Kafka(p.t)
	if res, err := k.Admin().DeleteTopics(p.t.Context(), p.kafkaTopicsOfT()...); err != nil || res.Error() != nil {
		p.t.Fatal(err, res)
	}
	k.Topic(1) // the broker applies changes in order
	testenv.Pulsar(p.t).Admin(http.MethodDelete, p.pulsarTopicOfT()+"/partitions?force=true", "")
}

// awaitDriftOfAll is awaitDrift for the sinks of everyDelivery.
func (p *pipeline) awaitDriftOfAll(want ...string) {
	p.t.Helper()
	for _, name := range []string{"s", "x", "a", "p"} {
		p.awaitDrift(name, want...)
	}
}

func TestAddedPartitionsAreDrift(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), eightRows...)
	p.start("snapshot", p.everyDelivery("")...)
	// A restart, a topic that the current epoch has not used yet, and other settings.
	steps := []struct{ settings, statement string }{{"", "DO 0"}, {"", "UPDATE t SET v=1"}, {"tombstones: true", "DO 0"}}
	for i, step := range testenv.ByTier(steps[:1], steps) {
		p.awaitDriftOfAll()
		p.child.Stop()
		p.growTopics(3 + i)
		p.start("snapshot", p.everyDelivery(step.settings)...)
		p.exec(step.statement)
		p.catchUp(4)
		p.awaitDriftOfAll("*.* partitions_added")
		if log := p.child.Log(); !strings.Contains(log, "partitioning[].partitions") {
			t.Errorf("no advice in the log:\n%s", log)
		}
		p.control("recover --choice acknowledge --yes")
	}
}

func TestMirrorConvergesOnAddedPartitions(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), eightRows[0], "INSERT INTO t (id) VALUES (1)")
	sinks := p.everyDelivery(eagerMirror)
	p.start("snapshot", sinks...)
	p.growTopics(5)
	p.exec("INSERT INTO t (id) SELECT n+1 FROM " + numbers(20)) // the first use of a partition fetches the count
	p.catchUp(len(sinks))
	p.child.Stop()
	p.exec("DELETE FROM t WHERE id > 10", "UPDATE t SET v=1 WHERE id < 5")
	for i := range sinks {
		sinks[i] = strings.Replace(sinks[i], "partitions: 2", "partitions: 5", 1)
	}
	p.start("snapshot", sinks...)
	for _, name := range []string{"s", "x", "p"} {
		p.child.Await("the request for approval", patience, func(r *admin.Report) bool {
			return slices.ContainsFunc(r.Destinations[0].Sinks, func(s admin.Sink) bool {
				tables := s.Notes().Tables
				return s.Name == name && len(tables) == 1 && tables[0].State == admin.TableNeedsApproval
			})
		})
		p.control("recover --choice delete --yes --tables $DB.t --sink " + name)
		p.awaitDrift(name)
		p.expect(0, "--strict --sink "+name, nil)
	}
}

func TestMirrorRefillsDeletedTopics(t *testing.T) {
	for _, when := range []string{"stopped", "killed", "idle", "consumed", "written", "written after a restart"} {
		t.Run(when, func(t *testing.T) {
			if when != "stopped" {
				testenv.FullOnly(t)
			}
			t.Parallel()
			p := newPipeline(t, testenv.MySQL(t, "mysql"), eightRows...)
			sinks := p.everyDelivery(eagerMirror)
			p.start("snapshot", sinks...)
			p.awaitDriftOfAll()
			switch when {
			case "stopped":
				p.child.Stop()
			case "consumed": // the consumer reconnects, which auto-creates partitions
				p.awaitCopy("p", "t")
			case "killed":
				p.child.Kill()
			case "written after a restart":
				p.child.Stop()
				p.start("snapshot", sinks...)
			}
			p.deleteTopicsOfT()
			if when == "killed" || strings.HasPrefix(when, "written") {
				p.exec("UPDATE t SET v=1 WHERE id=1")
			}
			if when == "stopped" || when == "killed" {
				p.start("snapshot", sinks...)
			}
			p.awaitLoggedDrift("topic_recreated")
			p.awaitDriftOfAll()
			p.expect(0, "--strict", nil)
			p.expectMirrorTopics()
		})
	}
}

// awaitLoggedDrift waits until each sink of everyDelivery has logged drift with a cause.
func (p *pipeline) awaitLoggedDrift(cause string) {
	p.t.Helper()
	for _, name := range []string{"s", "x", "a", "p"} {
		logged := regexp.MustCompile(`\bsink\W+` + name + `\b.*` + cause)
		p.child.Await(cause+" of sink "+name, patience, func(*admin.Report) bool { return logged.MatchString(p.child.Log()) })
	}
}

// expectMirrorTopics checks that the topics of table t are compacted and have two partitions.
func (p *pipeline) expectMirrorTopics() {
	p.t.Helper()
	kafka, pulsar := testenv.Kafka(p.t).Admin(), testenv.Pulsar(p.t)
	topics, err := kafka.ListTopics(p.t.Context(), p.kafkaTopicsOfT()...)
	if err != nil {
		p.t.Fatal(err)
	}
	described, err := kafka.DescribeTopicConfigs(p.t.Context(), p.kafkaTopicsOfT()...)
	if err != nil {
		p.t.Fatal(err)
	}
	for _, topic := range described {
		for _, c := range topic.Configs {
			if n := len(topics[topic.Name].Partitions); c.Key == "cleanup.policy" && (c.MaybeValue() != "compact" || n != 2) {
				p.t.Errorf("topic %s: policy %s, %d partitions", topic.Name, c.MaybeValue(), n)
			}
		}
	}
	for path, want := range map[string]string{"/compactionThreshold": "67108864", "/partitions": `"partitions":2`} {
		if got := pulsar.Admin(http.MethodGet, p.pulsarTopicOfT()+path, ""); !strings.Contains(got, want) {
			p.t.Errorf("Pulsar's %s is %q", path, got)
		}
	}
}

func TestMirrorFillsAnotherCluster(t *testing.T) {
	testenv.FullOnly(t)
	p := newPipeline(t, testenv.MySQL(t, "mysql"), eightRows...)
	p.start("snapshot", p.everyDelivery(eagerMirror)...)
	move := func(warnings int, replacements ...string) {
		t.Helper()
		p.awaitDriftOfAll()
		p.child.WriteConfig(p.configure("snapshot", strings.NewReplacer(replacements...).Replace(strings.Join(p.everyDelivery(eagerMirror), ", "))))
		for _, line := range []string{"check", "reload --admin " + p.child.Admin()} {
			if o := p.command(0, "", line); strings.Count(o.stdout+o.stderr, "the sink moves from cluster") != warnings {
				t.Errorf("%s: want %d warnings:\n%s%s", line, warnings, o.stdout, o.stderr)
			}
		}
		p.catchUp(4)
	}
	if move(0, "127.0.0.1", "localhost", "localhost", "127.0.0.1"); strings.Contains(p.child.Log(), "cluster_changed") {
		t.Errorf("other addresses count as other clusters:\n%s", p.child.Log())
	}
	from, to := testenv.Pulsar(t), testenv.NewPulsar(t)
	move(4, testenv.Kafka(t).Bootstrap[0], testenv.NewKafka(t, 1).Bootstrap[0], from.URL, to.URL, from.AdminURL, to.AdminURL)
	p.awaitLoggedDrift("cluster_changed")
	p.awaitDriftOfAll()
	p.expect(0, "--strict", nil)
}

func TestMirrorOutlastsTablesWithoutAKey(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), eightRows...)
	p.exec("CREATE TABLE late (id INT NOT NULL)", "INSERT INTO late VALUES (1), (2)")
	var sinks []string
	for i, codec := range []string{"flat", "debezium", "maxwell", "canal-json", "canal-protobuf", fmt.Sprintf("avro, avro: {registry: {url: %q}}", testenv.SchemaRegistry(t).URL)} {
		sinks = append(sinks, p.kafka(fmt.Sprint("k", i), "sequenced", strings.Replace(eagerMirror, "flat", codec, 1)))
	}
	p.start("snapshot", sinks...)
	p.exec("ALTER TABLE t DROP PRIMARY KEY", "UPDATE t SET v=1 WHERE id=3", "DELETE FROM t WHERE id=1")
	p.catchUp(len(sinks))
	for _, said := range []string{p.child.Log(), p.command(0, "", "check").stdout} {
		if !strings.Contains(said, "KAFKA_COMPACTED_TOPIC") || strings.Contains(said, "--add-config cleanup.policy=delete") {
			t.Errorf("want a warning that keeps compaction on:\n%s", said)
		}
	}
	p.exec("ALTER TABLE t ADD PRIMARY KEY (id)", "UPDATE t SET v=2 WHERE id=2", "ALTER TABLE late ADD PRIMARY KEY (id)", "DELETE FROM late WHERE id=1")
	p.catchUp(len(sinks))
	for i := range sinks {
		p.awaitDrift(fmt.Sprint("k", i))
	}
	p.expect(0, "--strict", nil)
}

// Operators move their consumers when all tables are equal, so the state must not outlive its topics.
func TestNoTableIsEqualBeforeItsNewTopicIsFilled(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("t")...)
	sink := p.flatSink("k", "", "mirror: true, "+promptly)
	p.start("snapshot", sink)
	p.endsEqual("k", "t", "1 2 3")
	for _, prefix := range testenv.ByTier([]string{"second"}, []string{"second", "third", "fourth"}) {
		p.child.WriteConfig(p.configure("snapshot", strings.Replace(sink, "$DB.k.", "$DB."+prefix+".", 1)))
		p.control("reload")
		p.reach("k", "t", admin.TableEqual, "")
		p.holds(prefix+".t", "1 2 3")
	}
}

func TestNoTableIsEqualBeforeItsNewClusterIsReached(t *testing.T) {
	t.Parallel()
	testenv.FullOnly(t)
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("t")...)
	sink := p.flatSink("k", "", "mirror: true, "+promptly)
	p.start("snapshot", sink)
	p.reach("k", "t", admin.TableEqual, "")
	p.control("pause --sink k")
	p.child.WriteConfig(p.configure("snapshot", strings.Replace(sink, testenv.Kafka(t).Bootstrap[0], testenv.NewKafka(t, 1).Bootstrap[0], 1)))
	p.control("reload")
	// The table is repairing once the mirror has seen that the new cluster lacks its topic.
	if out := p.control("status"); !strings.Contains(out, "1 unchecked") && !strings.Contains(out, "1 repairing") {
		t.Errorf("status:\n%s", out)
	}
	p.control("resume --sink k")
	p.reach("k", "t", admin.TableEqual, "")
	p.expect(0, "--strict", nil)
}
