//go:build integration

package verify

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// topicOf returns the full name of the topic $DB.SINK.SUFFIX.
func (p *pipeline) topicOf(sink, suffix string) string {
	topic := p.db + "." + sink + "." + suffix
	if sink == "p" {
		return "persistent://public/default/" + topic
	}
	return topic
}

// headersIn returns the headers of each message in a topic of [pipeline.sinkNamed].
func (p *pipeline) headersIn(sink, suffix string) (headers []map[string]string) {
	add := func(m workload.Message) { headers = append(headers, m.Headers) }
	if sink == "p" {
		consume.Pulsar(p.t, testenv.Pulsar(p.t).URL, p.topicOf(sink, suffix), add)
	} else {
		consume.Kafka(p.t, testenv.Kafka(p.t).Bootstrap, p.topicOf(sink, suffix), true, add)
	}
	return headers
}

func TestExtraHeadersOnEveryMessage(t *testing.T) {
	onBothBrokers(t, func(t *testing.T, name string) {
		if name == "p" {
			testenv.FullOnly(t)
		}
		p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (id INT PRIMARY KEY, v TEXT)", "INSERT INTO t VALUES (1, 'a'), (2, 'b')",
			"CREATE TABLE outbox (id INT PRIMARY KEY, aggregatetype TEXT, aggregateid TEXT, payload TEXT)")
		settings := fmt.Sprintf(`extra_headers: {region: Zürich, empty: ""}, codec: maxwell, tombstones: true,
      max_message_bytes: 2000, ddl_topic: %q, heartbeat: {interval: 200ms, topic: %q},
      transactions: {topic: %q}, outbox: [{table: $DB.outbox, topic: %q}]`,
			p.topicOf(name, "ddl"), p.topicOf(name, "heartbeat"), p.topicOf(name, "transactions"), p.topicOf(name, "events"))
		p.start("snapshot", p.sinkNamed(name, settings+", oversize: split"))
		p.unlogged("UPDATE t SET v = 'c' WHERE id = 2")
		p.run(0, "", "--repair --yes --tables $DB.t")
		p.exec("DELETE FROM t WHERE id = 1", "INSERT INTO outbox VALUES (1, 'order', '7', '{}')", "ALTER TABLE t ADD n INT",
			"INSERT INTO t VALUES (3, REPEAT('x', 5000), 0)")
		p.catchUp(1)
		p.reloadSinks(p.sinkNamed(name, settings+", oversize: dead_letter, dead_letter_topic: "+p.topicOf(name, "dead")))
		p.exec("INSERT INTO t VALUES (4, REPEAT('x', 5000), 0)")
		p.catchUp(1)
		process.Eventually(t, "a heartbeat", patience, func() bool { return len(p.headersIn(name, "heartbeat")) > 0 })

		// Each kind of message has a header of its own. A tombstone has sub.
		for suffix, marks := range map[string]string{
			"t": "snapshot sub repair part stub", "dead": "sub", "ddl": "tables", "heartbeat": "watermark_seq", "transactions": "seq", "events": "id",
		} {
			seen := map[string]string{}
			for _, headers := range p.headersIn(name, suffix) {
				maps.Copy(seen, headers)
				if empty, ok := headers["empty"]; !ok || empty != "" || headers["region"] != "Zürich" {
					t.Errorf("%s: a message has the headers %q", suffix, headers)
				}
			}
			for mark := range strings.FieldsSeq(marks) {
				if seen[mark] == "" {
					t.Errorf("%s: no message has the header %s", suffix, mark)
				}
			}
		}

		const preview = "preview --tables $DB.outbox"
		if text := p.command(0, "", preview+" --headers").stdout; !strings.Contains(text, "    region: Zürich\n    id: 1\n") {
			t.Errorf("preview --headers prints:\n%s", text)
		}
		var line struct{ Headers map[string]string }
		text := p.command(0, "", preview+" --headers --json").stdout
		if err := json.Unmarshal([]byte(text), &line); err != nil || line.Headers["region"] != "Zürich" || line.Headers["id"] != "1" {
			t.Errorf("preview --headers --json prints %s (%v)", text, err)
		}
		text = p.command(0, "", preview).stdout + p.command(0, "", preview+" --json").stdout
		if strings.Contains(text, "  headers:") || strings.Contains(text, `"headers":`) {
			t.Errorf("without --headers, preview prints:\n%s", text)
		}
	})
}

func TestChangedExtraHeadersRepublishNothing(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (0)")
	// With this policy, the headers are among the saved output settings.
	mirror := func(headers string) string {
		return p.sinkNamed("k", "mirror: true, oversize: stub, max_message_bytes: 2000, extra_headers: {"+headers+"}")
	}
	p.start("snapshot", mirror(""))
	proofs := p.awaitProofs()

	p.reloadSinks(mirror("region: eu"))
	p.exec("INSERT INTO t VALUES (1)")
	p.catchUp(1)
	p.child.Kill()
	p.start("snapshot", mirror("region: us"))
	p.exec("INSERT INTO t VALUES (2)")

	if after := p.awaitProofs(); !maps.EqualFunc(after, proofs, time.Time.Equal) {
		t.Errorf("the table was compared again: %v, before %v", after, proofs)
	}
	var regions []string
	for _, headers := range p.headersIn("k", "t") {
		regions = append(regions, headers["region"])
	}
	if got := strings.Join(regions, ","); got != ",eu,us" {
		t.Errorf("the messages have the regions %q", regions)
	}
}

func TestQuotaSelectsASinkByClientID(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, v MEDIUMTEXT)")
	client, err := kgo.NewClient(kgo.SeedBrokers(testenv.Kafka(t).Bootstrap...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	_, err = kadm.NewClient(client).AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("ANONYMOUS")}, {Type: "client-id", Name: &p.db}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 20_000}},
	}, { // this one would hide a quota of the client ID alone
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("ANONYMOUS")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1e12}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	limited := strings.Replace(p.kafka("limited", "sequenced", ""), "brokers:", "client_id: $DB, brokers:", 1)
	p.start("latest", limited, p.kafka("free", "sequenced", ""))
	throttled := map[string]bool{}
	process.Eventually(t, "the quota", patience, func() bool {
		p.exec("INSERT INTO t (v) VALUES (REPEAT('x', 50000))")
		p.catchUp(2)
		report, _ := p.child.Report()
		for _, s := range report.Destinations[0].Sinks {
			throttled[s.Name] = s.ThrottledSeconds > 0
		}
		return throttled["limited"]
	})
	if throttled["free"] {
		t.Error("the quota also slows the sink with the default client ID")
	}
}
