package verify

import (
	"bytes"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/test/testenv"
)

var verbatimCodecs = []string{"flat", "maxwell", "debezium", "canal-json"}

// newVerbatimWorld returns a mirror whose partitions each begin with a current message.
func newVerbatimWorld(t *testing.T, seed uint64, codec, rule string) *world {
	w := newWorld(t, seed, "mirror: true, codec: "+codec+", "+rule, "a")
	for id := 1000; id < 1030; id++ {
		r := w.newRow("a", id)
		// No snapshot header: addHistory may repeat the first row, whose index is then ambiguous.
		w.publish(phaseEarlier, w.encoder, nil, r, func(m *sink.Record, _ *int32) { m.Headers = m.Headers[:1] })
		w.store(r)
	}
	return w
}

// screensVerbatim reports whether a screening of the world digests whole texts.
func (w *world) screensVerbatim() bool {
	c := w.newComparison(usualOptions)
	s := newScreening(c.topicReader)
	s.mayBeVerbatim = c.expectsEqualTexts()
	w.must(c.runStage(w.t.Context(), s, s.briefs))
	return s.verbatim
}

func TestVerbatimScreeningChangesNoResult(t *testing.T) {
	for i, codec := range verbatimCodecs {
		t.Run(codec, func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(testenv.ByTier(len(rules), 4*len(rules))) {
				w := newVerbatimWorld(t, seed<<8|uint64(i), codec, rules[int(seed)%len(rules)])
				w.addHistory(false)
				if !w.screensVerbatim() {
					t.Fatalf("seed %d: the screening is not verbatim", seed)
				}
				w.requireSameOutcome()
			}
		})
	}
}

func TestVerbatimScreeningProvesAnEqualTopicUnderWrites(t *testing.T) {
	for _, codec := range verbatimCodecs {
		w := newVerbatimWorld(t, 1, codec, "")
		for id := range w.size() {
			w.addKey("a", id, false)
		}
		c := w.newComparison(Options{sortMemory: sortMemory})
		s, err := c.screen(t.Context())
		w.must(err)
		if equal := c.selection.tables[0].equal; s.suspects != nil || equal != int64(len(w.rows["a"])) || w.scans != 1 {
			t.Errorf("%s: %d scans prove %d of %d rows equal; others remain: %v", codec, w.scans, equal, len(w.rows["a"]), s.suspects != nil)
		}
	}
}

func TestOtherTextsOfEqualRowsAreEqual(t *testing.T) {
	const respaced = 20
	for inspected, wantScreenings := range map[int]int{respaced: 1, respaced - 1: 2} {
		w := newVerbatimWorld(t, 1, "flat", "")
		for id := range respaced {
			r := w.newRow("a", id)
			w.publish(phaseEarlier, w.encoder, nil, r, func(m *sink.Record, _ *int32) {
				m.Value = bytes.Replace(m.Value, []byte(`"id":`), []byte(`"id": `), 1)
			})
			w.store(r)
		}
		o := Options{sortMemory: sortMemory, inspectedKeys: inspected}
		_, err := w.newComparison(o).screen(t.Context())
		w.must(err)
		if w.scans != wantScreenings {
			t.Errorf("with details for %d keys: %d screenings, want %d", inspected, w.scans, wantScreenings)
		}
		if got := w.compare(o).selection.tables[0]; got.equal != int64(len(w.rows["a"])) || got.rows != got.equal {
			t.Errorf("with details for %d keys: %d of %d rows are equal, want all %d", inspected, got.equal, got.rows, len(w.rows["a"]))
		}
	}
}

// The row of this message has the right text, but its before image shows what a rule hides by now.
func TestVerbatimScreeningFindsHiddenValuesInBeforeImages(t *testing.T) {
	w := newVerbatimWorld(t, 1, "maxwell", "columns: [{table: 'shop.*', mask: [name]}]")
	w.saved.SettingsSince = time.Unix(1_900_000_000, 0)
	w.acknowledge(0)
	before, after := &row{"a", 1, 0b0101, len(columnHistory) - 1}, &row{"a", 1, 0b1001, len(columnHistory) - 1}
	w.publish(phaseEarlier, w.encoder, before, after, func(m *sink.Record, _ *int32) {
		m.Value = bytes.Replace(m.Value, []byte(`"old":{`), []byte(`"old":{"name":"secret",`), 1)
	})
	w.store(after)
	if got := w.compare(usualOptions).selection.tables[0]; !w.screensVerbatim() || got.equal != got.rows-1 {
		t.Errorf("%d of %d rows are equal, want all but one", got.equal, got.rows)
	}
}

func TestOlderColumnsAreNotScreenedVerbatim(t *testing.T) {
	w := newWorld(t, 1, "mirror: true, codec: flat", "a")
	w.publish(phaseEarlier, w.encoder, nil, &row{"a", 1, 0, len(columnHistory) - 2}, nil)
	w.store(&row{"a", 1, 0, len(columnHistory) - 1})
	if w.screensVerbatim() {
		t.Error("every row would need an inspection")
	}
}

// The command reads decimals by the scale in their schema, which a row's text lacks.
func TestCommandScreensVerbatimOnlyWithoutSchemas(t *testing.T) {
	for codec, want := range map[string]bool{"flat": true, "debezium": false} {
		c := newVerbatimWorld(t, 1, codec, "").newComparison(usualOptions)
		c.topicReader.digester.exact = false
		if got := c.expectsEqualTexts(); got != want {
			t.Errorf("%s: got %v, want %v", codec, got, want)
		}
	}
}
