//go:build integration

package consumers

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// The mirror has no consumer here, so only its own subscriptions can fill a quota.
func TestPulsarBacklogQuotas(t *testing.T) {
	testenv.FullOnly(t)
	const (
		maxBytes = 300_000
		maxAge   = 20 * time.Second
	)
	// Quotas apply to closed ledgers, and by default only once a minute.
	pulsar := newPulsar(t, "backlogQuotaCheckIntervalInSeconds=1", "managedLedgerMaxEntriesPerLedger=10", "managedLedgerMinLedgerRolloverTimeMinutes=0")
	exceedSize := func(m *mirror) {
		for i := range 30 { // about three times the quota of each partition
			m.exec(fmt.Sprintf("UPDATE orders SET note = REPEAT('%02d', 2000) WHERE id <= 24", i))
			m.settle()
		}
	}
	exceedAge := func(m *mirror) {
		m.mark()
		pulsar.disconnect(m) // closes the ledgers
		m.mark()
		time.Sleep(maxAge * 3 / 2)
	}
	for _, c := range []struct {
		kind, policy string
		exceed       func(*mirror)
	}{
		{"destination_storage", "producer_request_hold", exceedSize},
		{"destination_storage", "consumer_backlog_eviction", exceedSize},
		{"message_age", "producer_exception", exceedAge},
		{"message_age", "consumer_backlog_eviction", exceedAge},
	} {
		t.Run(c.kind+" with "+c.policy, func(t *testing.T) {
			path := "namespaces/public/default/backlogQuota?backlogQuotaType=" + c.kind
			pulsar.Admin(http.MethodPost, path, fmt.Sprintf(`{"limitSize": %d, "limitTime": %.0f, "policy": %q}`, maxBytes, maxAge.Seconds(), c.policy))
			defer pulsar.Admin(http.MethodDelete, path, "")
			m := startMirror(t, readRecipe(t, guide, "My program, from Pulsar"), pulsar)
			c.exceed(m)
			m.child.Stop() // the broker applies a quota to a new producer at once
			m.start()
			m.mark()
			pulsar.compact(m)
			pulsar.age(m)
			requireEqual(m, late, pulsarInPython(m, pulsar)(late))
		})
	}
}

func TestPulsarHoldEnds(t *testing.T) {
	testenv.FullOnly(t)
	pulsar, r := newPulsar(t), readRecipe(t, guide, "My program, from Pulsar")
	r.brokerKeys = section{"hold": section{"time": "1s"}}
	m := startMirror(t, r, pulsar)
	awaitRelease := func() {
		t.Helper()
		for _, path := range pulsar.partitions(m) {
			process.Retry(t, patience, func() error {
				var stats struct {
					Subscriptions map[string]struct{ MsgBacklog int }
				}
				pulsar.get(t, path+"/stats?getPreciseBacklog=true", &stats)
				if hold, exists := stats.Subscriptions["binlogmq-hold"]; !exists || hold.MsgBacklog > 0 {
					return fmt.Errorf("%s has the subscriptions %+v", path, stats.Subscriptions)
				}
				return nil
			})
		}
	}
	awaitRelease()
	m.change(beforePause)
	awaitRelease()
	pulsar.disconnect(m)
	m.change(duringPause)
	pulsar.compact(m)
	awaitRelease()
	m.mark()
	pulsar.disconnect(m)
	awaitRelease()
}
