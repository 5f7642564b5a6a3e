//go:build integration

package pulsar

import (
	"sync"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestPrivateBroker runs the tests that pause or kill a broker, or need short
// timers. They take turns on one broker, because starting one is slow.
func TestPrivateBroker(t *testing.T) {
	b := testenv.NewPulsar(t, "brokerDeleteInactiveTopicsEnabled=true", "brokerDeleteInactiveTopicsFrequencySeconds=1",
		"brokerDeleteInactiveTopicsMaxInactiveDurationSeconds=3600", "backlogQuotaCheckIntervalInSeconds=1",
		"brokerDeduplicationSnapshotFrequencyInSeconds=1", "brokerDeduplicationSnapshotIntervalSeconds=1")
	// The suite looks for leaked goroutines, so no other test may run meanwhile.
	t.Run("conformance", func(t *testing.T) {
		testenv.FullOnly(t) // the quick tier has TestConformanceOnFake, and the kills below
		conformance(t, b)
	})
	t.Parallel()
	t.Run("policies", func(t *testing.T) {
		// These mostly wait for the broker's timers, so they all run at once.
		var wg sync.WaitGroup
		for name, test := range map[string]func(*testing.T, *testenv.PulsarBroker, kind){
			"shipped": shippedPolicies, "quota": backlogQuota, "trimmed": topicTrimmed,
		} {
			for _, k := range tierKinds {
				wg.Go(func() { t.Run(name+"-"+k.name, func(t *testing.T) { test(t, b, k) }) })
			}
		}
		wg.Wait()
	})
	t.Run("rejections", func(t *testing.T) { rejections(t, b) })
	t.Run("kills", func(t *testing.T) { killLoops(t, b) })
	t.Run("outages", func(t *testing.T) {
		testenv.FullOnly(t) // restarts the broker three times
		outages(t, b, b)
	})
}
