package kafka

import (
	"fmt"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/internal/retry"
)

// abortedTransaction is an entry of a read_committed Fetch response.
type abortedTransaction struct{ producerID, firstOffset int64 }

// committed reports whether the next batch holds committed messages. aborting
// tracks the producers whose current transaction ends in an abort.
func (l *partitionLog) committed(b *batchHeader, aborting map[int64]bool) bool {
	l.aborted = slices.DeleteFunc(l.aborted, func(t abortedTransaction) bool {
		if t.firstOffset > b.last() {
			return false
		}
		aborting[t.producerID] = true
		return true
	})
	if b.attributes()&attrControl != 0 {
		delete(aborting, b.producerID)
		return false
	}
	return b.attributes()&attrTransactional == 0 || !aborting[b.producerID]
}

// awaitStable returns the current high watermark once all transactions below it
// have ended. Kafka confirms a commit before it writes the markers.
func (l *partitionLog) awaitStable(timeout time.Duration) (int64, error) {
	id, deadline := partitionID{l.topic, l.partition}, time.Now().Add(timeout)
	end, stable, err := stableOffset(l.ctx, l.c, id)
	for tries := (retry.Backoff{Min: 5 * time.Millisecond, Max: 2 * time.Second}); err == nil && stable < end; {
		if time.Now().After(deadline) {
			return 0, fmt.Errorf("a transaction at offset %d is still open", stable)
		}
		if err = tries.Wait(l.ctx); err == nil {
			_, stable, err = stableOffset(l.ctx, l.c, id)
		}
	}
	return end, err
}
