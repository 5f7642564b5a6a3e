package verify

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/headername"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/sink"
)

// ErasureReason is in the repair header of the messages that RollSegments publishes.
const ErasureReason = "erasure"

// ErrNothingToRepeat means that RollSegments has found no harmless message for a partition.
var ErrNothingToRepeat = errors.New("an idle partition has no tombstone or row that the mirror can publish again")

const (
	tailOffsets   = 8      // of the first read; transaction markers take some
	searchedChunk = 500    // rows
	searchedRows  = 50_000 // for one that belongs in a partition
)

// InspectErasure is sink.Broker.InspectErasure. It fails if the broker is silent for too long.
func (v *Verifier) InspectErasure(ctx context.Context, topics []string) (map[string]sink.Erasure, error) {
	bounded, cancel := silence.Limit(ctx, v.env.brokerWait())
	defer cancel()
	return v.env.broker.InspectErasure(bounded, topics)
}

// IdleTopic is the input of RollSegments.
type IdleTopic struct {
	Name       string
	Ends       []int64       // see ownership.TopicState
	RollsAfter time.Duration // see sink.Erasure
	Has        func(tablename.Ref) bool
	MayRead    func(tablename.Ref) bool // whether a row of the table may replace its message
}

// RollSegments publishes one message again in each idle partition of a Kafka topic, so that the broker
// rolls the active segment and can clean it. The reason must be ErasureReason: only that header
// records the work, so a restart neither loses nor repeats it.
//
// The message is the partition's last one if that is a tombstone, and otherwise a current row. Both
// are repairs. So the stream reads the row again, and a guard drops the tombstone if its key gets a
// message first.
func (v *Verifier) RollSegments(ctx context.Context, idle IdleTopic, send Send) error {
	s := v.env
	var due []*partitionTail
	for i, end := range idle.Ends {
		tail, err := s.readTail(ctx, idle.Name, int32(i), end)
		if err != nil {
			return err
		}
		if tail.needsRoll(idle.RollsAfter, time.Now()) {
			due = append(due, tail)
		}
	}
	if len(due) == 0 {
		return nil
	}
	selected, err := s.prepare(ctx, idle.Has)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(selected.topics, func(t *topic) bool { return t.name == idle.Name })
	if i < 0 {
		return nil // the states of its tables say why they cannot be repaired
	}
	tables := selected.topics[i].tables
	s.setPartitions(idle.Name, int32(len(idle.Ends)))
	var skipped error
	for _, tail := range due {
		var request *Request
		if tail.tombstone != nil {
			request, err = s.repeatTombstone(ctx, tables, tail)
		} else {
			request, err = s.repeatRow(ctx, tables, idle.MayRead, tail.Partition)
		}
		if err == nil {
			err = send(request)
		}
		if errors.Is(err, ErrNothingToRepeat) {
			skipped = err
		} else if err != nil {
			return err
		}
	}
	return skipped
}

// partitionTail describes the last messages of a partition. Its cursor is after them.
type partitionTail struct {
	sink.ScanCursor
	written   time.Time // of the newest message that RollSegments has not published; zero without one
	repeated  time.Time // of the newest one that it has published
	tombstone []byte    // the key of the last message, if that is a tombstone of the sink
}

func (t *partitionTail) add(r *sink.Record) {
	isRepeat := func(h sink.Header) bool { return h.Name == headername.Repair && string(h.Value) == ErasureReason }
	if slices.ContainsFunc(r.Headers, isRepeat) {
		t.repeated = time.UnixMilli(r.Time)
	} else {
		t.written = time.UnixMilli(r.Time)
	}
	t.tombstone = nil
	if r.Own && len(r.Value) == 0 && len(r.Key) > 0 && len(r.Key)+snapshot.TombstoneOverhead <= snapshot.MaxRepairBytes {
		t.tombstone = bytes.Clone(r.Key)
	}
}

// needsRoll reports whether the newest change may be in the active segment, and a write would roll that.
// A repeat that closely follows a change does not count, because both can be in one segment.
func (t *partitionTail) needsRoll(rollsAfter time.Duration, now time.Time) bool {
	hasRolled := t.repeated.Sub(t.written) > rollsAfter
	skew := rollsAfter / 16 // between the clocks of nodes and brokers
	return !t.written.IsZero() && !hasRolled && now.Sub(t.written) > rollsAfter+skew
}

// readTail reads back from end until it finds a message that is no repeat.
func (s *environment) readTail(ctx context.Context, topic string, partition int32, end int64) (*partitionTail, error) {
	if end <= 0 {
		return new(partitionTail), nil
	}
	if s.format == nil { // it loads the state that identifies the sink's messages
		if err := s.loadFormat(ctx); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, s.brokerWait())
	defer cancel()
	for offsets := int64(tailOffsets); ; offsets *= 8 {
		from := max(0, end-offsets)
		tail := &partitionTail{Topic: topic, Partition: partition, Offset: from, State: s.saved.Sink, Claim: s.saved.Claim}
		err := s.broker.Scan(ctx, &tail.ScanCursor, func(r *sink.Record) error {
			tail.add(r)
			return nil
		})
		if err != nil || from == 0 || !tail.written.IsZero() {
			return tail, err
		}
	}
}

func (s *environment) repeatTombstone(ctx context.Context, tables []*table, tail *partitionTail) (*Request, error) {
	key, err := s.format.decodeKey(ctx, tail.Topic, &sink.Record{Key: tail.tombstone})
	if err != nil {
		return nil, err
	}
	id := newTableIndex(tables).find(key, new(message.Value))
	// Any table of the topic will do if the key names none.
	t := tables[max(0, slices.IndexFunc(tables, func(t *table) bool { return t.id == id }))]
	compared := make([][2]int64, tail.Partition+1) // the guard reads only this partition
	compared[tail.Partition] = [2]int64{tail.Segment, tail.Offset}
	return &Request{Table: s.sinkTable(t.name), Layout: snapshot.Layout(t.definition), Compared: compared,
		Tombstones: []event.StoredKey{{Partition: tail.Partition, Key: tail.tombstone}}}, nil
}

// repeatRow returns a request for the first row that belongs in a partition.
func (s *environment) repeatRow(ctx context.Context, tables []*table, mayRead func(tablename.Ref) bool, partition int32) (*Request, error) {
	errSearched := errors.New("the search has ended")
	var request *Request
	var searched int64
	for _, t := range tables {
		if !t.fill.table || !mayRead(t.name) {
			continue
		}
		err := s.source.Scan(ctx, t.name, t.fill.where, searchedChunk, func(rows *event.Event) error {
			image, err := s.findRowIn(ctx, rows, partition)
			if err != nil {
				return err
			}
			if image != nil {
				request = &Request{Table: s.sinkTable(t.name), Layout: snapshot.Layout(t.definition), Keys: [][]byte{image}}
			}
			searched += int64(rows.Rows)
			if request != nil || searched >= searchedRows {
				return errSearched
			}
			return nil
		})
		if errors.Is(err, errSearched) {
			break
		}
		if err != nil {
			return nil, err
		}
	}
	if request == nil {
		return nil, ErrNothingToRepeat
	}
	return request, nil
}

// findRowIn returns the key image of a row whose message goes to a partition, or nil.
func (s *environment) findRowIn(ctx context.Context, rows *event.Event, partition int32) ([]byte, error) {
	found := int64(-1)
	err := s.format.preview(ctx, s.format.shaped, asInserts(rows), func(m *sink.Message, _ *message.Key, _ *message.Value) error {
		if found < 0 && m.Partition == partition {
			found = m.Sequence
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	var scanner event.Scanner
	for scanner.Reset(asInserts(rows)); scanner.Next(); {
		if scanner.Row().Ordinal == found {
			return snapshot.KeyImage(rows.Table, scanner.Row().After), nil
		}
	}
	return nil, scanner.Err()
}
