package verify

import (
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/sink"
)

func TestRowsThatLeaveAFilter(t *testing.T) {
	const (
		narrower = "name == null"
		hidden   = ", columns: [{table: shop.a, exclude: [name]}]"
	)
	a := drift.SinkTable{Sink: "k", Schema: "shop", Table: "a"}
	for name, c := range map[string]struct {
		rules, newFilter string
		cause            event.DriftCause
		wasEqual         bool
		swapped          []bool // for each event; one without by default
		charged          int64
		want             policy.Obstacle
	}{
		"truncate":                    {cause: event.DriftTruncate},
		"swap":                        {cause: event.DriftRename},
		"online schema change":        {cause: event.DriftAlter},
		"exchange":                    {cause: event.DriftExchange},
		"partition drop":              {cause: event.DriftPartitionDrop},
		"drop and create":             {cause: event.DriftDrop},
		"hidden column":               {cause: event.DriftRename, rules: hidden, wasEqual: true},
		"over the limit":              {cause: event.DriftRename, charged: 1000, want: policy.DeleteLimit},
		"exchange over the limit":     {cause: event.DriftExchange, swapped: []bool{true}, charged: 1000},
		"import over the limit":       {cause: event.DriftExchange, charged: 1000, want: policy.DeleteLimit},
		"import, then exchange":       {cause: event.DriftExchange, swapped: []bool{false, true}, charged: 1000, want: policy.DeleteLimit},
		"exchange, then import":       {cause: event.DriftExchange, swapped: []bool{true, false}, charged: 1000, want: policy.DeleteLimit},
		"unlogged write":              {cause: event.DriftAudit, wasEqual: true, want: policy.OutsideFilter},
		"narrowed":                    {cause: event.DriftRename, wasEqual: true, newFilter: narrower, want: policy.OutsideFilter},
		"narrowed on a hidden column": {cause: event.DriftRename, rules: hidden, newFilter: narrower, want: policy.OutsideFilter},
	} {
		w := NewLiveWorld(t, `filters: [{table: shop.a, where: "name == 'text 1'"}]`+c.rules)
		log := w.options.Drift
		if c.wasEqual {
			log.Apply(drift.Compared{Table: a, Began: log.Now()})
		}
		if c.newFilter != "" {
			w.cfg.Destinations[0].Sinks[0].Filters[0].Where = c.newFilter
			log.Apply(drift.Configured{Sink: "k", Mirror: true, Digest: "new"})
		}
		w.replace(rowOf("a", 1, nextValue))
		log.Apply(drift.Published{Table: a, Charged: c.charged})
		if c.swapped == nil {
			c.swapped = []bool{false}
		}
		for _, swapped := range c.swapped {
			log.Apply(drift.Event{Table: a, Cause: c.cause, AutoRepair: true, Swapped: swapped})
		}
		results := map[string]*Result{}
		w.must(w.newVerifier().CompareTables(t.Context(), everyTable, func(r *Result) { results[r.Table] = r }))
		r := results["shop.a"]
		if r.Outcome.Obstacle != c.want || (r.Plan.Deletes > 0) != (c.want == "") {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

func TestDroppedKeylessTableDeletesNothing(t *testing.T) {
	for key, want := range map[string]error{"": nil, "shop.a": nil, `{"_uuid":"1"}`: nil, `{"id":1}`: errNoKey, "Struct{id=1}": errNoKey} {
		w := newWorld(t, 1, "codec: flat, mirror: true", "a")
		w.publish(phaseEarlier, w.encoder, nil, rowOf("a", 1, firstValue), func(r *sink.Record, _ *int32) { r.Key = []byte(key) })
		c := w.newComparison(Options{})
		a := c.topic.tables[0]
		a.keyless = true
		a.result.Table = "shop.a"
		w.must(c.run(t.Context()))
		if a.result.Err != want || a.result.Plan.Deletes > 0 {
			t.Errorf("key %q: %+v", key, a.result)
		}
	}
}

func TestBeforeImagesUnderANewRule(t *testing.T) {
	for name, c := range map[string]struct {
		rule                     string
		applied, wasEqual, stale bool // applied: the message had the rule already
	}{
		"clear value":     {rule: "hash: [name], hash_format: plain", wasEqual: true, stale: true},
		"hash":            {rule: "hash: [name], hash_format: plain", wasEqual: true, applied: true},
		"hash or token":   {rule: "hash: [name], hash_format: plain", applied: true, stale: true},
		"mask":            {rule: "mask: [name]", applied: true},
		"long value":      {rule: "truncate: {name: 5}", stale: true},
		"short value":     {rule: "truncate: {name: 6}"},
		"truncated value": {rule: "truncate: {name: 5}", applied: true},
		"excluded value":  {rule: "exclude: [name]", stale: true},
	} {
		for _, codec := range []string{"canal-json", "canal-protobuf", "debezium", "maxwell", "maxwell, maxwell: {output_nulls: false}"} {
			w := newWorld(t, 1, "mirror: true, columns: [{table: shop.a, "+c.rule+"}], codec: "+codec, "a")
			w.saved.SettingsSince = time.Now()
			w.acknowledge(0)
			encoder := w.unmasked
			if c.applied {
				encoder = w.encoder
			}
			withoutName := rowOf("a", 1, nextValue&^0b11)
			w.publish(phaseEarlier, encoder, rowOf("a", 1, firstValue), withoutName, nil)
			w.store(withoutName)
			comparison := w.newComparison(Options{})
			a := comparison.topic.tables[0]
			a.wasEqual = c.wasEqual
			w.must(comparison.run(t.Context()))
			if (a.result.Plan.Rows == 1) != c.stale {
				t.Errorf("%s in %s: %+v", name, codec, a.result)
			}
		}
	}
}
