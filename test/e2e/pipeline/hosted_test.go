//go:build integration

package pipeline

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/gateway"
	"github.com/binlogmq/binlogmq/test/workload"
)

// The limit of Azure Event Hubs, and the settings that docs/guide/kafka.md gives for it.
// The other services need only a login.
const (
	eventHubsLimit    = 1_046_528
	eventHubsSettings = "compression: none, delivery: at_least_once"
)

// hostedTarget publishes to another address than it reads from.
type hostedTarget struct {
	*kafkaTarget
	address    string
	partitions int
	settings   string // keys of the kafka section
}

func (h *hostedTarget) sink() string {
	return fmt.Sprintf("kafka: { brokers: %q, topics: { partitions: %d }, %s }\n        topic: \"%s.{table}\"", h.address, h.partitions, h.settings, h.prefix)
}

// newHostedRun keeps the default ring, so that a backlog fills requests.
func newHostedRun(t *testing.T, target *hostedTarget) *run {
	r := newRun(t, testenv.MySQL(t, "mysql"), target)
	r.config = strings.Replace(r.config, "    ring: { bytes: 1MiB, events: 24 }\n", "", 1)
	return r
}

// Under the rules of each hosted service, a sink keeps its delivery guarantee through kills,
// verifies, and detects lost state.
func TestHostedProfiles(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	broker := testenv.NewKafka(t, 1)
	for _, profile := range []struct {
		name, settings string
		rules          gateway.Rules
	}{
		{"topic policy", "", gateway.Rules{ForbiddenConfigs: []string{"segment.bytes"}}}, // first, while there is no marker topic
		{"tiered storage", "", gateway.Rules{SlowReads: 3}},
		{"request limit", "compression: none", gateway.Rules{MaxRequestBytes: eventHubsLimit}},
		{"request limit, at least once", eventHubsSettings, gateway.Rules{MaxRequestBytes: eventHubsLimit}},
		{"connection rate", "", gateway.Rules{ConnectionsPerSecond: 4}},
		{"quota", "", gateway.Rules{}}, // last, because the broker keeps it
	} {
		t.Run(profile.name, func(t *testing.T) {
			g := gateway.Start(t, broker.Bootstrap[0], profile.rules)
			r := newHostedRun(t, &hostedTarget{&kafkaTarget{broker, testenv.Name(t), "canal-json"}, g.Addr, 3, profile.settings})
			quota := profile.name == "quota"
			if quota {
				setQuota(t, broker, 300_000)
			}
			p := process.Start(t, r.config)
			awaitStreaming(p)
			ws := r.writers(large)
			for range 3 {
				r.write(ws, 10, nil)
				p.Kill()
				r.write(ws, 10, nil)
				g.Crowd()
				p = process.Start(t, r.config)
			}
			if profile.rules.MaxRequestBytes > 0 {
				r.queueLargeRequest(p, g, ws)
			}
			if quota {
				p.Await("throttling", patience, func(report *admin.Report) bool {
					r.write(ws, 1, nil) // the broker allows a burst
					sinks := report.Destinations[0].Sinks
					return len(sinks) > 0 && sinks[0].Throttled && report.Healthy()
				})
			}
			r.settle(p)
			p.Stop()
			repeats := strings.Contains(profile.settings, "at_least_once")
			if c := r.verify(r.target, ws, repeats); c.Repeated != 0 && !repeats {
				t.Errorf("%d duplicates", c.Repeated)
			}
			r.expectCommand(0, "verify")
			if !quota && g.Enforced.Load() == 0 {
				t.Error("the rule never applied")
			}
			r.loseState()
			expectStop(t, process.Start(t, r.config), errcode.SinkStateLost)
		})
	}
}

// queueLargeRequest makes the sink queue more than eventHubsLimit for one request, with the writers'
// changes behind it. A request takes one batch per partition, so the backlog of one table is not enough.
func (r *run) queueLargeRequest(p *process.Child, g *gateway.Gateway, ws []*workload.Writer) {
	// Up to five rows leave alone and fill the pipeline. Any two that share a request exceed the limit.
	const tables, rowBytes = 5 + 2, eventHubsLimit / 2
	for i := range tables {
		r.db.Exec(fmt.Sprintf("CREATE TABLE %s.wide%d (id INT PRIMARY KEY, body MEDIUMTEXT)", r.schema, i))
		r.db.Exec(fmt.Sprintf("INSERT INTO %s.wide%d VALUES (1, '')", r.schema, i))
	}
	r.settle(p)
	release := g.Hold()
	defer release()
	for i := range tables {
		r.db.Exec(fmt.Sprintf("UPDATE %s.wide%d SET body = REPEAT('x', %d)", r.schema, i, rowBytes))
	}
	r.write(ws, 60, nil)
	p.Await("the wide rows in the sink", patience, func(report *admin.Report) bool {
		return report.Destinations[0].Sinks[0].FlightBytes > tables*rowBytes
	})
}

func setQuota(t *testing.T, broker *testenv.KafkaCluster, bytesPerSecond float64) {
	altered, err := broker.Admin().AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new("binlogmq")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: bytesPerSecond}},
	}})
	if err != nil || altered[0].Err != nil {
		t.Fatal(altered, err)
	}
}
