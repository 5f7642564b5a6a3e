package kafka

import (
	"bytes"
	"fmt"

	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// searchCursor finds the last committed record between two offsets. It scans a
// growing range at the end of the topic.
func searchCursor(l *wire.PartitionLog, start, end int64) (cursorRecord, bool, error) {
	for span := int64(64); ; span *= 16 {
		from := max(start, end-span)
		scan, err := scanCursor(l, from, end)
		if err != nil {
			return cursorRecord{}, false, err
		}
		if scan.found && !scan.unsure || from == start {
			return scan.rec, scan.found, nil
		}
	}
}

// cursorScan tracks the last committed cursor record during a forward scan.
type cursorScan struct {
	pending map[int64][]byte // the last record of a transaction that has not ended yet, by producer
	ended   map[int64]bool   // producers with a transaction marker in the range
	rec     cursorRecord
	found   bool
	unsure  bool // the last committed record may precede the scanned range
}

func newCursorScan() *cursorScan {
	return &cursorScan{pending: map[int64][]byte{}, ended: map[int64]bool{}}
}

// record handles a cursor record in a producer's open transaction.
func (c *cursorScan) record(producer int64, value []byte) { c.pending[producer] = bytes.Clone(value) }

// end handles a transaction marker.
func (c *cursorScan) end(producer int64, committed bool) error {
	value, ours := c.pending[producer]
	before := c.ended[producer]
	delete(c.pending, producer)
	c.ended[producer] = true
	switch {
	case !committed:
	case ours:
		c.unsure, c.found = false, true
		var err error
		c.rec, err = parseCursor(value)
		return err
	case !before:
		c.unsure = true
		// Otherwise the marker is a duplicate, which a new coordinator writes
		// when its predecessor died before recording the first one.
	}
	return nil
}

func scanCursor(l *wire.PartitionLog, from, end int64) (*cursorScan, error) {
	scan := newCursorScan()
	for b, err := range wire.ReadBatches(l, from, end) {
		if err != nil {
			return nil, topicError(l.Topic, err)
		}
		rec, _, err := wire.LastRecord(b.Raw)
		switch {
		case err != nil:
			return nil, topicError(l.Topic, fmt.Errorf("decode the batch at offset %d: %w", b.Base, err))
		case b.Attributes()&wire.AttrControl != 0:
			// The key is a version and a type: 0 for abort, 1 for commit.
			if len(rec.Key) < 4 || rec.Key[2] != 0 || rec.Key[3] > 1 {
				continue
			}
			if err := scan.end(b.ProducerID, rec.Key[3] == 1); err != nil {
				return nil, topicError(l.Topic, err)
			}
		case bytes.Equal(rec.Key, cursorKey):
			scan.record(b.ProducerID, rec.Value)
		}
	}
	return scan, nil
}
