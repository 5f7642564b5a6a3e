package kafka

import (
	"errors"
	"iter"
)

const scanBytes = 1 << 20 // size of one Fetch

// Errors of reading a partition.
var (
	errOutOfRange  = errors.New("offset out of range")
	errNotReadable = errors.New("no READ permission on the topic")
	errLogMoves    = errors.New("the partition changed while it was being read")
)

// logReader reads record batches of one partition.
type logReader interface {
	// fetch returns batches in order, beginning with the one that holds the offset, or the next
	// one above: at least one if there is any. It returns errOutOfRange below the log's start or above its end.
	fetch(offset int64, maxBytes int32) ([]batchHeader, error)
	// start returns the offset of the first record that is not deleted.
	start() (int64, error)
	// highWatermark returns the high watermark as of the last fetch.
	highWatermark() int64
}

// readBatches yields the complete batches that remain between two offsets. An
// error is the last element.
func readBatches(l logReader, from, end int64) iter.Seq2[*batchHeader, error] {
	return func(yield func(*batchHeader, error) bool) {
		for at := max(from, 0); at < end; {
			before := at
			batches, err := l.fetch(at, scanBytes)
			if errors.Is(err, errOutOfRange) {
				if at, err = l.start(); err == nil && at <= before {
					err = errLogMoves
				}
			}
			for i := range batches {
				b := &batches[i]
				if b.base >= end {
					return
				}
				if b.raw == nil || b.last() < at {
					continue
				}
				if !yield(b, nil) {
					return
				}
				at = b.last() + 1
			}
			if err == nil && at == before {
				if len(batches) == 0 && l.highWatermark() >= end {
					return // compaction removed the rest
				}
				err = errLogMoves
			}
			if err != nil {
				yield(nil, err)
				return
			}
		}
	}
}
