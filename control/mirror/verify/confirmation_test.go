package verify

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// repairedWorld is a table whose comparison has made a plan.
type repairedWorld struct {
	*world
	comparison *comparison
	current    map[int]*row
}

// newRepairedWorld has a stale row, and up to faults other faulty keys.
func newRepairedWorld(t *testing.T, seed uint64, settings string, faults int) *repairedWorld {
	w := &repairedWorld{world: newWorld(t, seed, settings, "a"), current: map[int]*row{}}
	keys := w.size()/10 + 8
	for id := range keys {
		r := w.change(phaseEarlier, "a", id, nil)
		if id < faults {
			r = w.addFault("a", id, r)
		}
		if r != nil {
			w.current[r.id] = r
			w.store(r)
		}
	}
	w.current[keys] = w.addStaleRow("a", keys)
	w.comparison = w.compare(usualOptions)
	w.must(newDecider(w.comparison).decide(t.Context(), w.comparison.topic.tables[0]))
	return w
}

// confirm carries out the plan with publish, and reports whether a confirmation proves the rows equal.
func (w *repairedWorld) confirm(publish func(*row)) (confirmed bool) {
	c, earlier := w.comparison, w.messages[phaseEarlier]
	w.messages[phaseEarlier] = [worldPartitions][]sink.Record{}
	w.must(c.selection.plan.each(func(h *planHeader, image []byte) error {
		if c.topic.tables[0].buckets[h.Bucket].applied() {
			publish(w.current[idOf(image)])
		}
		return nil
	}))
	for _, p := range c.topicReader.partitions {
		p.Segment = 0
	}
	confirmed, err := c.confirmRows(w.t.Context())
	w.must(err)
	for i := range earlier {
		w.messages[phaseEarlier][i] = append(earlier[i], w.messages[phaseEarlier][i]...)
	}
	return confirmed
}

func (w *world) republish(r *row) { w.publish(phaseEarlier, w.encoder, nil, r, nil) }

func TestConfirmationChangesNoResult(t *testing.T) {
	for i, codec := range codecs {
		t.Run(codec, func(t *testing.T) {
			t.Parallel()
			confirmed := 0
			for seed := range testenv.ByTier(2, 20) * len(rules) {
				w := newRepairedWorld(t, uint64(seed<<8|i), codec+", "+rules[seed%len(rules)], seed%3)
				if !w.comparison.publishedFewRows() {
					continue
				}
				if !w.confirm(w.republish) {
					t.Fatalf("seed %d: the repair is not confirmed", seed)
				}
				confirmed++
				whole := w.compare(usualOptions)
				w.outcome(whole)
				got, want := w.comparison.topic.tables[0].result, whole.topic.tables[0].result
				if fmt.Sprintf("%+v", got) != fmt.Sprintf("%+v", want) {
					t.Fatalf("seed %d: got\n%+v\nwant\n%+v", seed, got, want)
				}
			}
			if confirmed == 0 {
				t.Error("every repair needed a full comparison")
			}
		})
	}
}

func TestConfirmationProvesNoFaultyRepair(t *testing.T) {
	for name, publish := range map[string]func(*repairedWorld, *row){
		"no message":   func(*repairedWorld, *row) {},
		"other values": func(w *repairedWorld, r *row) { w.republish(&row{r.table, r.id, r.value ^ 1, r.columns}) },
		"a stub": func(w *repairedWorld, r *row) {
			w.publish(phaseEarlier, w.encoder, nil, r, func(m *sink.Record, _ *int32) { m.Headers = append(m.Headers, sink.Header{Name: "stub"}) })
		},
		"a delete follows": func(w *repairedWorld, r *row) {
			w.republish(r)
			w.publish(phaseEarlier, w.encoder, r, nil, nil)
		},
		"the row is gone": func(w *repairedWorld, _ *row) { w.rows["a"] = nil },
		"other key bytes": func(w *repairedWorld, r *row) {
			w.publish(phaseEarlier, w.encoder, nil, r, func(m *sink.Record, _ *int32) { m.Key = bytes.Replace(m.Key, []byte(":"), []byte(": "), 1) })
		},
		"the row's key has another form by now": func(w *repairedWorld, r *row) {
			r.id += equatedIDs
			w.rows["a"] = nil
			w.store(r)
			w.republish(r)
		},
	} {
		w := newRepairedWorld(t, 1, "codec: flat, mirror: true", 0)
		if w.confirm(func(r *row) { publish(w, r) }) {
			t.Errorf("%s: the repair is confirmed", name)
		}
	}
}

func TestOnlyAFewPublishedRowsAreConfirmedAlone(t *testing.T) {
	for name, change := range map[string]func(*world){
		"a removal": func(w *world) { w.republish(w.newRow("a", 1000)) },
		"most rows": func(w *world) {
			for id := range 100 {
				w.addStaleRow("a", 1000+id)
			}
		},
	} {
		w := newRepairedWorld(t, 1, "codec: flat, mirror: true", 0)
		change(w.world)
		c := w.compare(usualOptions)
		w.outcome(c)
		if c.publishedFewRows() {
			t.Errorf("%s needs no full comparison", name)
		}
	}
	c := newRepairedWorld(t, 1, "codec: flat, mirror: true", 0).comparison
	if !c.publishedFewRows() {
		t.Error("one stale row needs a full comparison")
	}
	c.env.opts.Drift.Apply(drift.Event{Table: drift.SinkTable{Sink: "k", Schema: "shop", Table: "a"}, Cause: event.DriftAlter})
	if c.publishedFewRows() {
		t.Error("a newer event needs no full comparison")
	}
}
