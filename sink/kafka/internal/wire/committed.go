package wire

import (
	"fmt"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// abortedTransaction is an entry of a read_committed Fetch response.
type abortedTransaction struct{ producerID, firstOffset int64 }

// Committed reports whether the next batch holds committed messages. aborting
// tracks the producers whose current transaction ends in an abort.
func (l *PartitionLog) Committed(b *BatchHeader, aborting map[int64]bool) bool {
	l.aborted = slices.DeleteFunc(l.aborted, func(t abortedTransaction) bool {
		if t.firstOffset > b.Last() {
			return false
		}
		aborting[t.producerID] = true
		return true
	})
	if b.Attributes()&AttrControl != 0 {
		delete(aborting, b.ProducerID)
		return false
	}
	return b.Attributes()&AttrTransactional == 0 || !aborting[b.ProducerID]
}

// AwaitStable returns the current high watermark once all transactions below it
// have ended. Kafka confirms a commit before it writes the markers.
func (l *PartitionLog) AwaitStable(timeout time.Duration) (int64, error) {
	id, deadline := PartitionID{l.Topic, l.Partition}, time.Now().Add(timeout)
	end, stable, err := StableOffset(l.ctx, l.c, id)
	for tries := (retry.Backoff{Min: 5 * time.Millisecond, Max: 2 * time.Second}); err == nil && stable < end; {
		if time.Now().After(deadline) {
			return 0, fmt.Errorf("a transaction at offset %d is still open", stable)
		}
		if err = tries.Wait(l.ctx); err == nil {
			_, stable, err = StableOffset(l.ctx, l.c, id)
		}
	}
	return end, err
}
