package encode

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/keyform"
	"github.com/binlogmq/binlogmq/sink"
)

func TestOldKeyOfAnUpdateGetsATombstone(t *testing.T) {
	h := &history{offset: 4}
	h.begin()
	h.rows(testTable(t, "a", true), change{&testRow{1, "x", 0}, &testRow{1, "y", 1}}, change{&testRow{1, "y", 1}, &testRow{2, "y", 5}})
	message := func(hashed, rest string) string {
		return fmt.Sprintf("shop.a/%d %s", sink.Partition([]byte(hashed), 3), rest)
	}
	const (
		sameKey   = "1001.0 [a/1] update a 1,x,0>1,y,1"
		tombstone = "1002.0 [a/1] nil"
		newKey    = "[a/2] update a 1,y,1>2,y,5"
	)
	for name, c := range map[string]struct {
		rules transform.Rules
		want  []string
	}{
		"by key": {transform.Rules{}, []string{message("a/1", sameKey), message("a/1", tombstone), message("a/2", "1002.1 "+newKey)}},
		"in the partition of the old row": {
			transform.Rules{Partitioning: []transform.PartitionRule{{By: "columns", Columns: []string{"n"}}}},
			[]string{message("1", sameKey), message("1", tombstone), message("5", "1002.1 "+newKey)},
		},
		"unless deletes are skipped": {
			transform.Rules{Filters: []transform.FilterRule{{Table: "shop.a", Skip: []string{"delete"}}}},
			[]string{message("a/1", sameKey), message("a/2", "1002.0 "+newKey)},
		},
	} {
		got, err := encodeAll(t, testEncoder(t, func(o *Options) {
			o.KeyChange = UpdateKeyChange
			o.OldKeyTombstones = true
			o.Rules = c.rules
		}), h.events)
		if err != nil || !slices.Equal(lines(got), c.want) {
			t.Errorf("%s: %v, got\n%s\nwant\n%s", name, err, strings.Join(lines(got), "\n"), strings.Join(c.want, "\n"))
		}
	}
}

// reports collects the drift of an encoding.
type reports []event.Drift

func (*reports) Has(int64, int) bool    { return false }
func (*reports) Add(int64, int)         {}
func (r *reports) Report(d event.Drift) { *r = append(*r, d) }

func TestPartialRowsAreReported(t *testing.T) {
	const id, v = 1, 2 // in a row image
	update := change{&testRow{1, "x", 5}, &testRow{1, "y", 5}}
	move := change{&testRow{1, "x", 5}, &testRow{2, "x", 5}}
	for name, c := range map[string]struct {
		change     change
		after      byte
		key        string
		merges     bool
		repairOnly bool
	}{
		"an update":                            {change: update, after: v, key: PrimaryKey},
		"an update without a message key":      {change: update, after: v, key: NoKey},
		"an update that consumers merge":       {change: update, after: v, key: PrimaryKey, merges: true, repairOnly: true},
		"a key change":                         {change: move, after: id, key: PrimaryKey},
		"a key change, which nobody can merge": {change: move, after: id, key: PrimaryKey, merges: true},
	} {
		h := &history{offset: 4}
		h.begin()
		e := partial(t, testTable(t, "a", true), h, id, c.after, c.change)
		encoder := testEncoder(t, func(o *Options) {
			o.Key = c.key
			o.AllowPartialRows = c.merges
		})
		var got reports
		s := built(encoder.NewEncoding(t.Context(), &previewTopics{sink: encoder.o.Sink, forms: new(keyform.Set)}, Start{Epoch: 1, Omissions: &got}))
		part, _, err := s.Plan(t.Context(), e, math.MaxInt64)
		if err == nil {
			_, err = s.NewWriter(t.Context()).Write([]Part{part}, visitor{new(Slab), new(sink.Message), func(*sink.Message) {}})
		}
		if err != nil || len(got) != 1 || got[0].Cause != event.DriftPartialRow || got[0].RepairOnly != c.repairOnly {
			t.Errorf("%s: %v, reported %+v", name, err, got)
		}
	}
}
