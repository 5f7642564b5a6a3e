package kafka

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// tape is a partition for tests of search. Batches are in order; some may be deleted or compacted away.
type tape struct {
	batches []wire.BatchHeader
	first   int64 // log start
	end     int64
	unread  bool
	fetches int
}

func (l *tape) Start() (int64, error) { return l.first, nil }

func (l *tape) HighWatermark() int64 { return l.end }

// sharedAfter reports whether a partition counts as shared after a search.
func sharedAfter(q search, v verdict) bool {
	p := partitionState{stored: q.count, storedLag: q.offset - q.count, shared: q.shared}
	p.resolve(v, q.end)
	return p.shared
}

func (l *tape) Fetch(offset int64, maxBytes int32) ([]wire.BatchHeader, error) {
	l.fetches++
	if l.unread {
		return nil, wire.ErrNotReadable
	}
	if offset < l.first || offset > l.end || l.first == l.end {
		return nil, wire.ErrOutOfRange
	}
	for i, b := range l.batches {
		if b.Last() >= offset {
			n := 1
			if maxBytes > 1 {
				n = 1 + int(offset%5) // answers end anywhere
			}
			return slices.Clone(l.batches[i:min(i+n, len(l.batches))]), nil
		}
	}
	return nil, nil
}

func (l *tape) append(pid int64, epoch int16, number int64, n int) {
	l.batches = append(l.batches, wire.BatchHeader{Base: l.end, LastDelta: int32(n - 1), ProducerID: pid, Epoch: epoch, Sequence: int32(number & 0x7fffffff), Raw: make([]byte, wire.BatchHeaderLen)})
	l.end += int64(n)
}

// drop deletes everything below an offset.
func (l *tape) drop(offset int64) {
	l.first = max(l.first, offset)
	l.batches = slices.DeleteFunc(l.batches, func(b wire.BatchHeader) bool { return b.Last() < offset })
}

func TestSearchScripts(t *testing.T) {
	const pid = 7
	base := search{producerID: pid, epoch: 2, count: 100, offset: 140} // 100 messages, the next at offset 140
	for _, c := range []struct {
		name   string
		q      search
		log    func(l *tape)
		want   outcome
		count  int64
		shared bool
	}{
		{"nothing new", base, func(l *tape) {}, found, 100, false},
		{"ours is last", base, func(l *tape) { l.append(pid, 2, 100, 5); l.append(pid, 2, 105, 3) }, found, 108, false},
		{"a batch around the cursor", base, func(l *tape) {
			l.batches, l.end = nil, 135
			l.append(pid, 2, 95, 20)
		}, found, 115, false},
		{"others after ours", base, func(l *tape) { l.append(pid, 2, 100, 5); l.append(9, 0, 0, 4); l.append(-1, -1, -1, 1) }, found, 105, true},
		{"others only", base, func(l *tape) { l.append(9, 0, 0, 4); l.append(-1, -1, -1, 1) }, found, 100, true},
		{"an older epoch of ours is another's", base, func(l *tape) { l.append(pid, 1, 900, 4) }, found, 100, true},
		{"others before ours", base, func(l *tape) { l.append(9, 0, 0, 4); l.append(pid, 2, 100, 5) }, found, 105, true},
		{"a newer epoch", base, func(l *tape) { l.append(pid, 2, 100, 5); l.append(pid, 3, 0, 4) }, superseded, 0, false},
		{"a newer producer epoch after others", base, func(l *tape) { l.append(pid, 3, 0, 4); l.append(9, 0, 0, 4) }, superseded, 0, false},
		{"shorter than acknowledged", base, func(l *tape) { l.end = 139 }, truncated, 0, false},
		{"another epoch's numbers", base, func(l *tape) { l.append(pid, 2, 50, 5) }, truncated, 0, false},
		{"a recreated topic", base, func(l *tape) { l.append(pid, 2, 500, 5) }, unknowable, 0, false},
		{"all deleted, alone", base, func(l *tape) { l.append(pid, 2, 100, 5); l.drop(145) }, found, 105, false},
		{"all deleted, shared", search{producerID: pid, epoch: 2, count: 100, offset: 140, shared: true}, func(l *tape) { l.append(pid, 2, 100, 5); l.drop(145) }, unknowable, 0, false},
		{"all deleted, nothing new, shared", search{producerID: pid, epoch: 2, count: 100, offset: 140, shared: true}, func(l *tape) { l.drop(140) }, found, 100, true},
		{"deleted up to others", base, func(l *tape) { l.append(pid, 2, 100, 5); l.append(9, 0, 0, 4); l.drop(145) }, unknowable, 0, false},
		{"deleted up to ours", base, func(l *tape) { l.append(pid, 2, 100, 5); l.append(pid, 2, 105, 2); l.append(9, 0, 0, 4); l.drop(145) }, found, 107, true},
		{"compacted away, alone", base, func(l *tape) { l.append(pid, 2, 100, 5); l.batches = nil }, found, 105, false},
		{"compacted away, others", base, func(l *tape) { l.append(pid, 2, 100, 5); l.append(9, 0, 0, 4); l.batches = l.batches[1:] }, unknowable, 0, false},
		{"compacted between", base, func(l *tape) {
			l.append(pid, 2, 100, 5)
			l.append(9, 0, 0, 4)
			l.append(pid, 2, 105, 1)
			l.append(9, 0, 4, 1)
			l.batches = l.batches[2:]
		}, found, 106, true},
		{"not readable, alone", base, func(l *tape) { l.append(pid, 2, 100, 5); l.unread = true }, found, 105, false},
		{"not readable, shared", search{producerID: pid, epoch: 2, count: 100, offset: 140, shared: true}, func(l *tape) { l.append(pid, 2, 100, 5); l.unread = true }, unknowable, 0, false},
		{"not readable, nothing new, shared", search{producerID: pid, epoch: 2, count: 100, offset: 140, shared: true}, func(l *tape) { l.unread = true }, found, 100, true},
		{"sequences wrap", search{producerID: pid, epoch: 2, count: 1<<31 - 3, offset: 1 << 31}, func(l *tape) {
			l.end = 1 << 31
			l.append(pid, 2, 1<<31-3, 10)
		}, found, 1<<31 + 7, false},
		{"sequences wrapped thrice", search{producerID: pid, epoch: 2, count: 3<<31 + 5, offset: 4 << 31, shared: true}, func(l *tape) {
			l.end = 4 << 31
			l.append(9, 0, 0, 7)
			l.append(pid, 2, 3<<31+5, 10)
		}, found, 3<<31 + 15, true},
		{"first message ever", search{producerID: pid, epoch: 2}, func(l *tape) { l.end = 0; l.append(pid, 2, 0, 1) }, found, 1, false},
		{"nothing ever", search{producerID: pid, epoch: 2}, func(l *tape) { l.end = 0 }, found, 0, false},
	} {
		l := &tape{end: 140}
		c.log(l)
		q := c.q
		q.end, q.limit, q.firstNew = l.end, noLimit, noLimit
		v, err := q.run(l)
		if err != nil || v.outcome != c.want || v.outcome == found && (v.count != c.count || sharedAfter(q, v) != c.shared) {
			t.Errorf("%s: %+v, %v; want outcome %d, count %d, shared %t", c.name, v, err, c.want, c.count, c.shared)
		}
	}
}

// I7: whatever happened to the partition, a search is either correct or refuses.
func TestSearchIsNeverWrong(t *testing.T) {
	refused := 0
	const rounds = 20000
	for round := range rounds {
		rnd := rand.New(rand.NewPCG(1, uint64(round)))
		const pid = 3
		start := int64(rnd.IntN(3)) * (1<<31 - int64(rnd.IntN(30)))
		l := &tape{end: start + int64(rnd.IntN(50))}
		number, foreign := start, false
		var q search
		saved := rnd.IntN(12)
		others := rnd.IntN(2) == 0
		for step := range 12 {
			if step == saved { // the cursor is saved here; its offset is a lower bound when others write
				q = search{producerID: pid, epoch: 1, count: number, offset: l.end, shared: foreign}
				if len(l.batches) > 0 && rnd.IntN(3) == 0 {
					if b := l.batches[len(l.batches)-1]; b.ProducerID == pid && b.LastDelta > 0 { // in the middle of a batch
						back := 1 + rnd.Int64N(int64(b.LastDelta))
						q.count, q.offset = q.count-back, q.offset-back
					}
				}
			}
			n := 1 + rnd.IntN(6)
			if others && rnd.IntN(3) == 0 {
				l.append(9, 0, int64(rnd.IntN(100)), n)
				foreign = true
				continue
			}
			l.append(pid, 1, number, n)
			number += int64(n)
		}
		switch rnd.IntN(4) {
		case 0:
			l.drop(l.batches[rnd.IntN(len(l.batches))].Base)
		case 1:
			l.drop(l.end)
		case 2: // compaction keeps the last batch of each producer
			last := map[int64]int64{}
			for _, b := range l.batches {
				last[b.ProducerID] = b.Base
			}
			l.batches = slices.DeleteFunc(l.batches, func(b wire.BatchHeader) bool { return last[b.ProducerID] != b.Base && rnd.IntN(2) == 0 })
		}
		q.end, q.limit, q.firstNew = l.end, noLimit, noLimit
		v, err := q.run(l)
		if err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		if v.outcome == unknowable {
			refused++
			if !others {
				t.Fatalf("round %d: refused though nobody else writes: %s", round, v.why)
			}
			continue
		}
		newForeign := false
		for _, b := range l.batches {
			newForeign = newForeign || b.ProducerID != pid && b.Base >= q.offset
		}
		if v.outcome == found && v.count != number && !q.shared && foreign && !newForeign {
			continue // the first foreign records ever came after the cursor and are deleted: documented as not to be seen
		}
		if v.outcome != found || v.count != number {
			t.Fatalf("round %d: %+v, want %d; %+v in %s", round, v, number, q, fmt.Sprintf("%+v", l))
		}
		if foreign && newForeign && !sharedAfter(q, v) {
			t.Fatalf("round %d: others are not seen", round)
		}
	}
	if refused == 0 || refused > rounds/3 {
		t.Errorf("%d of %d refused", refused, rounds)
	}
}
