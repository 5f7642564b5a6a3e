package verify

import (
	"slices"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/sink"
)

func onlyA(name tablename.Ref) bool { return name.Table == "a" }

// loseRows gives table a that many rows, and removes them all without row events.
func (w *LiveWorld) loseRows(rows int) {
	for id := 10; id < rows; id++ {
		w.write(nil, rowOf("a", id, firstValue))
	}
	w.runSink()
	w.committed = len(w.binlog)
	w.rows["a"] = nil
}

func (w *LiveWorld) record(cause event.DriftCause) {
	w.options.Drift.Apply(drift.Event{Table: drift.SinkTable{Sink: "k", Schema: "shop", Table: "a"}, Cause: cause})
}

// nominateAll returns the messages of table a, as after a delete of its parents.
func (w *LiveWorld) nominateAll() *Nomination {
	n := &Nomination{Table: tablename.Ref{Schema: "shop", Table: "a"}, Deleted: true}
	for partition, records := range w.topics["a"] {
		for _, r := range records {
			n.Messages = append(n.Messages, StoredMessage{int32(partition), r})
		}
		n.Read = append(n.Read, sink.ScanCursor{Partition: int32(partition), Offset: int64(len(records))})
	}
	return n
}

func (w *LiveWorld) messagesOfA() int { return len(slices.Concat(w.topics["a"][:]...)) }

// repairCost is what a repair and its confirmation have read.
type repairCost struct{ scans, lookups, fetched int }

// repairOnce compares table a, or some nominees, carries out the plan with send, and confirms it.
func (w *LiveWorld) repairOnce(n *Nomination, send func(*Request)) (*Result, repairCost) {
	ctx, v := w.t.Context(), w.newVerifier()
	var result *Result
	report := func(r *Result) { result = r }
	if n == nil {
		w.must(v.CompareTables(ctx, onlyA, report))
	} else {
		w.must(v.CompareKeys(ctx, n, report))
	}
	w.scans, w.lookups, w.fetched = 0, 0, 0
	w.must(v.Repair(ctx, func(r *Request) error {
		send(r)
		w.runSink()
		return nil
	}))
	w.must(v.Confirm(ctx, report))
	return result, repairCost{w.scans, w.lookups, w.fetched}
}

func TestLargeRemovalReadsItsOwnMessagesOnce(t *testing.T) {
	const rows = maxLargeRequestKeys + 100
	for _, cascade := range []bool{false, true} {
		w := NewLiveWorld(t, "")
		w.loseRows(rows)
		var n *Nomination
		if cascade {
			n = w.nominateAll()
		} else {
			w.record(event.DriftTruncate)
		}
		var sizes []int
		result, cost := w.repairOnce(n, func(r *Request) {
			var checked int64
			for _, end := range r.Compared {
				checked += end[1]
			}
			if unchecked := w.messagesOfA() - int(checked); unchecked > 0 {
				t.Errorf("cascade %t: the guard must read %d messages again", cascade, unchecked)
			}
			sizes = append(sizes, len(w.Delete(r)))
		})
		if want := (repairCost{fetched: w.messagesOfA() - rows}); cost != want || !result.Converged() {
			t.Errorf("cascade %t: read %+v, want %+v; result %+v", cascade, cost, want, result)
		}
		if want := []int{maxLargeRequestKeys, 100}; !slices.Equal(sizes, want) {
			t.Errorf("cascade %t: requests of %v keys, want %v", cascade, sizes, want)
		}
	}
}

// A crash loses a larger request, whose deletes would then count twice.
func TestDeletesThatCountAgainstTheLimitAreSaved(t *testing.T) {
	w := NewLiveWorld(t, "")
	w.options.Automatic.MaxDeletes = "100%"
	w.loseRows(maxLargeRequestKeys)
	var charged int64
	w.repairOnce(nil, func(r *Request) {
		if size := (&snapshot.Repair{Deletes: r.Deletes}).Size(); size > snapshot.MaxRepairBytes {
			t.Errorf("a request has %d bytes", size)
		}
		charged += r.Charged
		w.Delete(r)
	})
	if charged != maxLargeRequestKeys {
		t.Errorf("%d deletes were counted", charged)
	}
}

// Row 1 is gone, and row 2 has another value.
func TestOnlyThePlannedMessagesConfirmACascade(t *testing.T) {
	gone, changed := rowOf("a", 1, firstValue), rowOf("a", 2, nextValue)
	editLast := func(w *LiveWorld, edit func(topic *[]sink.Record)) {
		before := *w.topics["a"]
		w.runSink()
		for i := range before {
			if len(w.topics["a"][i]) > len(before[i]) {
				edit(&w.topics["a"][i])
			}
		}
	}
	for name, c := range map[string]struct {
		publish   func(w *LiveWorld)
		confirmed bool
	}{
		"as planned": {confirmed: true, publish: func(w *LiveWorld) {
			w.write(gone, nil)
			w.write(nil, changed)
		}},
		"no delete": {publish: func(w *LiveWorld) { w.write(nil, changed) }},
		"no row":    {publish: func(w *LiveWorld) { w.write(gone, nil) }},
		"other values": {publish: func(w *LiveWorld) {
			w.write(gone, nil)
			w.write(nil, rowOf("a", 2, nextValue^1))
		}},
		"the deleted key returns": {publish: func(w *LiveWorld) {
			w.write(gone, nil)
			w.write(nil, changed)
			w.write(nil, gone)
		}},
		"another producer's tombstone": {publish: func(w *LiveWorld) {
			w.write(nil, changed)
			w.runSink()
			w.write(gone, nil)
			editLast(w, func(topic *[]sink.Record) { (*topic)[len(*topic)-1].Own = false })
		}},
		"a stub": {publish: func(w *LiveWorld) {
			w.write(gone, nil)
			w.runSink()
			w.write(nil, changed)
			editLast(w, func(topic *[]sink.Record) { (*topic)[len(*topic)-1].Headers = []sink.Header{{Name: "stub"}} })
		}},
		"another producer's row": {publish: func(w *LiveWorld) {
			w.write(gone, nil)
			w.runSink()
			w.write(nil, changed)
			editLast(w, func(topic *[]sink.Record) { (*topic)[len(*topic)-1].Own = false })
		}},
		"messages were removed": {publish: func(w *LiveWorld) {
			w.write(gone, nil)
			w.write(nil, changed)
			w.beforeMessages = func(c *sink.ScanCursor) { c.Overtaken = true }
		}},
	} {
		w := NewLiveWorld(t, "")
		w.Remove("a", 1)
		w.replace(changed)
		result, cost := w.repairOnce(w.nominateAll(), func(*Request) { c.publish(w) })
		if confirmed := cost.lookups == 0; confirmed != c.confirmed {
			t.Errorf("%s: %d lookups follow the repair", name, cost.lookups)
		}
		if c.confirmed && (!result.Converged() || result.Equal != 9) {
			t.Errorf("%s: %+v", name, result)
		}
	}
}

func TestRemovalIsComparedAgainAfterANewerEvent(t *testing.T) {
	w := NewLiveWorld(t, "")
	w.loseRows(10)
	w.record(event.DriftTruncate)
	_, cost := w.repairOnce(nil, func(r *Request) {
		w.Delete(r)
		w.record(event.DriftTruncate)
	})
	if cost.scans == 0 {
		t.Error("no scan follows the repair")
	}
}

func TestEmptiedTableNeedsNoScreening(t *testing.T) {
	const keys = 2 * fewRows
	for rows, reads := range map[int]int{0: 1, fewRows: 1, fewRows + 1: 2} {
		w := NewLiveWorld(t, "")
		w.loseRows(keys)
		w.record(event.DriftTruncate)
		for id := range rows {
			w.store(rowOf("a", id, firstValue))
		}
		w.must(w.newVerifier().CompareTables(t.Context(), onlyA, func(r *Result) {
			if r.Plan != (Repairs{Deletes: int64(keys - rows)}) || w.fetched != reads*keys {
				t.Errorf("%d rows: read %d messages for the plan %+v", rows, w.fetched, r.Plan)
			}
		}))
	}
}

// The delete of a mirror has the row's values, which compaction keeps unless a tombstone follows.
func TestDeleteWithoutItsTombstoneConfirmsNothing(t *testing.T) {
	for _, tombstone := range []bool{true, false} {
		w := newWorld(t, 1, "codec: maxwell, mirror: true", "a")
		gone := w.change(phaseEarlier, "a", 1, nil)
		c := w.newComparison(usualOptions)
		c.env.opts.Drift.Apply(drift.Event{Table: drift.SinkTable{Sink: "k", Schema: "shop", Table: "a"}, Cause: event.DriftTruncate})
		c.scanned = time.Time{}
		w.must(c.run(t.Context()))
		w.messages[phaseEarlier] = [worldPartitions][]sink.Record{}
		if publishRest := w.deleteWithoutTombstone(phaseEarlier, gone, nil); tombstone {
			publishRest(phaseEarlier)
		}
		c.ends = nil // the world's broker then returns those messages
		if confirmed, err := c.confirmMessages(t.Context()); confirmed != tombstone || err != nil {
			t.Errorf("tombstone %t: confirmed %t: %v", tombstone, confirmed, err)
		}
	}
}
