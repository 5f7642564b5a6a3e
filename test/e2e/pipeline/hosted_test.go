//go:build integration

package pipeline

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/testenv"
	"github.com/binlogmq/binlogmq/internal/testenv/gateway"
	"github.com/binlogmq/binlogmq/test/process"
)

// hostedTarget publishes with default settings to another address than it reads from.
type hostedTarget struct {
	*kafkaTarget
	address string
}

func (h *hostedTarget) sink() string {
	return fmt.Sprintf("kafka: { brokers: %q, topics: { partitions: 3 } }\n        topic: \"%s.{table}\"", h.address, h.prefix)
}

// Under the rules of each hosted service, a sink publishes exactly once through kills,
// verifies, and detects lost state.
func TestHostedProfiles(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	broker := testenv.NewKafka(t, 1)
	for _, profile := range []struct {
		name  string
		rules gateway.Rules
	}{
		{"topic policy", gateway.Rules{ForbiddenConfigs: []string{"segment.bytes"}}}, // first, while there is no marker topic
		{"tiered storage", gateway.Rules{SlowReads: 3}},
		{"request limit", gateway.Rules{MaxRequestBytes: 1_046_528}},
		{"connection rate", gateway.Rules{ConnectionsPerSecond: 4}},
		{"quota", gateway.Rules{}}, // last, because the broker keeps it
	} {
		t.Run(profile.name, func(t *testing.T) {
			g := gateway.Start(t, broker.Bootstrap[0], profile.rules)
			r := newRun(t, testenv.MySQL(t, "mysql"), &hostedTarget{&kafkaTarget{broker, testenv.Name(t), "canal-json"}, g.Addr})
			r.config = strings.Replace(r.config, "    ring: { bytes: 1MiB, events: 24 }\n", "", 1) // a backlog fills requests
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
				r.settle(p)
				release := g.Hold()
				defer release()
				p.Await("a queue that outlasts the requests in flight", patience, func(report *admin.Report) bool {
					r.write(ws, 10, nil)
					return report.Destinations[0].Sinks[0].FlightBytes > 5<<20
				})
				release()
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
			if c := r.verify(r.target, ws, false); c.Repeated != 0 {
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

func setQuota(t *testing.T, broker *testenv.KafkaCluster, bytesPerSecond float64) {
	altered, err := broker.Admin().AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new("binlogmq")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: bytesPerSecond}},
	}})
	if err != nil || altered[0].Err != nil {
		t.Fatal(altered, err)
	}
}
