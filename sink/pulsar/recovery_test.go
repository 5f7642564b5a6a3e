package pulsar

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/sink/sinktest"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestRecoveryModel mixes crashes, graceful stops, idle periods, expiry and
// retention. No row may be lost or duplicated, and the sink may stop only if a
// crash interrupted it and the broker then lost all evidence.
func TestRecoveryModel(t *testing.T) {
	for seed := range testenv.ByRace[uint64](10, 100) {
		inVirtualTime(t, fmt.Sprint(seed), func(t *testing.T) { recoveryModel(t, rand.New(rand.NewPCG(seed, 0))) })
	}
}

func recoveryModel(t *testing.T, rng *rand.Rand) {
	var (
		cl                 = newCluster()
		commits            []time.Time // by sequence
		state              []byte
		cursor             int
		drained, ambiguous bool
	)
	commit := func(rows int) {
		for range rows {
			commits = append(commits, time.Now())
		}
	}
	for run := range 15 {
		s := opened(t, cl, nil)
		store := restore(t, s, state, drained)
		commit(1 + rng.IntN(3))
		for i := cursor; i < len(commits); i++ {
			err := publishAt(t, s, topic, int64(i), commits[i])
			if ambiguous && errors.Is(err, ErrLostMessages) {
				return
			}
			must(t, err)
			if i == 0 || rng.IntN(3) == 0 {
				must(t, s.save(t.Context()))
				cursor = i + 1
			}
			time.Sleep(time.Duration(rng.IntN(2)) * 3 * time.Second)
		}
		sinktest.CheckExact(t, fmt.Sprint("run ", run), cl.read(topic), seqRange(0, len(commits)))

		quiet := rng.IntN(2) == 0
		if quiet {
			time.Sleep(3 * time.Second)
		}
		if drained = rng.IntN(3) == 0; drained {
			must(t, s.save(t.Context()))
			cursor = len(commits)
		}
		state = store.saved()
		must(t, s.Close(limit(t)))
		commit(rng.IntN(2))

		expired, trimmed := rng.IntN(2) == 0, rng.IntN(2) == 0
		broker := cl.topic(topic)
		cl.end = broker.last
		if expired {
			time.Sleep(6 * time.Hour)
			broker.last = -1
		}
		if trimmed {
			broker.ids, cl.end = nil, -1
		}
		ambiguous = expired && trimmed && !drained && !quiet && cursor < len(commits)
	}
}
