//go:build integration

package verify

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// noise is an SQL expression for 8 KB of text that compression cannot shrink to smallTopic.
var noise = "TO_BASE64(CONCAT(''" + strings.Repeat(", RANDOM_BYTES(1024)", 6) + "))"

const smallTopic, largeTopic = "4096", "1000000"

func (p *pipeline) limitKafkaTopic(topic, bytes string) {
	p.t.Helper()
	kafka := testenv.Kafka(p.t).Admin()
	altered, err := kafka.AlterTopicConfigs(p.t.Context(), []kadm.AlterConfig{{Name: "max.message.bytes", Value: &bytes}}, p.expand(topic))
	if err != nil || altered[0].Err != nil {
		p.t.Fatal(err, altered)
	}
}

// awaitCause waits until a healthy sink has a drift record with this cause.
func (p *pipeline) awaitCause(sink, cause string) {
	p.t.Helper()
	p.child.Await("the drift "+cause+" of sink "+sink, patience, func(r *admin.Report) bool {
		return r.Healthy() && slices.ContainsFunc(r.Destinations[0].Sinks, func(s admin.Sink) bool {
			return s.Name == sink && slices.ContainsFunc(s.Notes().Drift, func(d admin.Drift) bool { return d.Cause == cause })
		})
	})
}

func TestRepairLeavesOutRowsThatDoNotFit(t *testing.T) {
	for _, delivery := range []string{"sequenced", "transactional", "at_least_once", "pulsar"} {
		t.Run(delivery, func(t *testing.T) {
			if t.Parallel(); delivery != "sequenced" {
				testenv.FullOnly(t)
			}
			p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t ("+shopColumns+", body TEXT)", "INSERT INTO t (id) SELECT n FROM "+numbers(200))
			name, sink := "k", strings.Replace(p.kafka("k", delivery, mirror), "kafka: {", "kafka: {compression: snappy, ", 1)
			limit := func(bytes string) { p.limitKafkaTopic("$DB.k.t", bytes) }
			fits := "REPEAT('a', 20000)" // once it is compressed
			if delivery == "pulsar" {
				name, sink, fits = "p", p.pulsar("p", "", mirror), "''"
				limit = func(bytes string) {
					testenv.Pulsar(t).Admin("POST", p.expand("persistent://public/default/$DB.p.t/maxMessageSize"), bytes)
				}
			}
			p.start("snapshot", sink)
			p.awaitCopy(name, "t")
			limit(smallTopic)
			p.unlogged("UPDATE t SET v=1, body=IF(id % 4 = 0, " + noise + ", " + fits + ")")
			p.expect(1, repairAll, findings{"t": "values=50"})
			p.awaitCause(name, "oversized")

			p.exec("UPDATE t SET v=2 WHERE id=1")
			limit(largeTopic)
			p.expect(0, repairAll, nil)
			p.awaitCopy(name, "t")
			if n := p.copyOf(name, "t").repairs("verify"); n != 200 && delivery != "at_least_once" {
				t.Errorf("200 rows were repaired with %d messages: %v", n, p.copyOf(name, "t").reasons)
			}
		})
	}
}

// The session that leaves the row out publishes nothing, and must not acknowledge the rejected message.
func TestRestartsAfterLeavingOutARow(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t ("+shopColumns+", body LONGTEXT)", "INSERT INTO t (id, body) VALUES (1, ''), (2, REPEAT('a', 2000000))")
	sinks := func(settings string) []string {
		settings += mirror + "mirror: true, " + promptly
		return []string{p.kafka("k", "sequenced, compression: none", settings), p.kafka("x", "transactional, compression: none", settings)}
	}
	p.start("snapshot", sinks("")...)
	for _, sink := range []string{"k", "x"} {
		p.reach(sink, "t", admin.TableCannotConverge, "do not fit")
	}
	p.restartWith(sinks("oversize: stub, ")...)
	for _, sink := range []string{"k", "x"} {
		p.reach(sink, "t", admin.TableEqual, "")
		p.awaitCopy(sink, "t")
	}
}
