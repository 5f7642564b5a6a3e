package wire

import (
	"errors"
	"iter"
)

// A broker cuts its answer off within a batch, which the next Fetch transfers again. Large
// fetches waste less, but many readers stop within their first one.
const (
	firstFetchBytes = 64 << 10
	laterFetchBytes = 4 << 20
)

// Errors of reading a partition.
var (
	ErrOutOfRange  = errors.New("offset out of range")
	ErrNotReadable = errors.New("no READ permission on the topic")
	ErrLogMoves    = errors.New("the partition changed while it was being read")
)

// LogReader reads record batches of one partition.
type LogReader interface {
	// Fetch returns batches in order, beginning with the one that holds the offset, or the next
	// one above: at least one if there is any. It returns ErrOutOfRange below the log's start or above its end.
	Fetch(offset int64, maxBytes int32) ([]BatchHeader, error)
	// Start returns the offset of the first record that is not deleted.
	Start() (int64, error)
	// HighWatermark returns the high watermark as of the last fetch.
	HighWatermark() int64
}

// ReadBatches yields the complete batches that remain between two offsets. An
// error is the last element.
func ReadBatches(l LogReader, from, end int64) iter.Seq2[*BatchHeader, error] {
	return func(yield func(*BatchHeader, error) bool) {
		size := int32(firstFetchBytes)
		for at := max(from, 0); at < end; size = laterFetchBytes {
			before := at
			batches, err := l.Fetch(at, size)
			if errors.Is(err, ErrOutOfRange) {
				if at, err = l.Start(); err == nil && at <= before {
					err = ErrLogMoves
				}
			}
			for i := range batches {
				b := &batches[i]
				if b.Base >= end {
					return
				}
				if b.Raw == nil || b.Last() < at {
					continue
				}
				if !yield(b, nil) {
					return
				}
				at = b.Last() + 1
			}
			if err == nil && at == before {
				if len(batches) == 0 && l.HighWatermark() >= end {
					return // compaction removed the rest
				}
				err = ErrLogMoves
			}
			if err != nil {
				yield(nil, err)
				return
			}
		}
	}
}
