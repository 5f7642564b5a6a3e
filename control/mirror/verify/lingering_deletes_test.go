package verify

import (
	"fmt"
	"testing"

	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/sink"
)

func TestDeleteWithoutATombstone(t *testing.T) {
	const (
		mirror     = "codec: maxwell, mirror: true"
		equal      = "[] 0 rows, 0 tombstones"
		tombstoned = "[no_tombstone] 0 rows, 1 tombstones"
	)
	r := rowOf("a", 1, firstValue)
	lingering := func(w *world) { w.deleteWithoutTombstone(phaseEarlier, r, nil) }
	for name, c := range map[string]struct {
		settings string
		history  func(*world)
		want     string
		obstacle policy.Obstacle
	}{
		"maxwell":              {mirror, lingering, tombstoned, ""},
		"canal-json":           {"mirror: true", lingering, tombstoned, ""},
		"debezium":             {"codec: debezium, mirror: true", lingering, tombstoned, ""},
		"a flat flag":          {"codec: flat, flat: {deletes: flag}, mirror: true", lingering, tombstoned, ""},
		"a column is excluded": {mirror + ", columns: [{table: shop.a, exclude: [qty]}]", lingering, tombstoned, ""},
		"a change log":         {"codec: debezium", lingering, equal, ""},
		"tombstones are off":   {mirror + ", tombstones: false", lingering, equal, ""},
		"its tombstone follows": {mirror, func(w *world) {
			w.publish(phaseEarlier, w.encoder, r, nil, nil)
		}, equal, ""},
		"the first read ends before its tombstone": {mirror, func(w *world) {
			w.deleteWithoutTombstone(phaseEarlier, r, nil)(phaseLater)
		}, equal, ""},
		"the last read ends before its tombstone": {mirror, func(w *world) {
			w.publish(phaseEarlier, w.encoder, nil, r, nil)
			w.deleteWithoutTombstone(phaseLater, r, nil)
		}, equal, ""},
		"its row returns during the scan": {mirror, func(w *world) {
			lingering(w)
			w.publish(phaseLater, w.encoder, nil, r, nil)
		}, equal, ""},
		"its row has returned without an event": {mirror, func(w *world) {
			lingering(w)
			w.store(r)
		}, "[deleted] 1 rows, 0 tombstones", ""},
		"its row is live in another partition": {mirror, func(w *world) {
			w.deleteWithoutTombstone(phaseEarlier, r, func(_ *sink.Record, partition *int32) { *partition = (*partition + 1) % worldPartitions })
			w.publish(phaseEarlier, w.encoder, nil, r, nil)
			w.store(r)
		}, "[no_tombstone] 0 rows, 0 tombstones", policy.OtherPartition},
		"another producer wrote it": {mirror, func(w *world) {
			w.deleteWithoutTombstone(phaseEarlier, r, func(m *sink.Record, _ *int32) { m.Own, m.Producer, m.Headers = false, "other", nil })
		}, "[other_producer] 0 rows, 0 tombstones", policy.SilentProducer},
	} {
		w := newWorld(t, 1, c.settings, "a")
		c.history(w)
		compared := w.compare(usualOptions)
		w.outcome(compared)
		result := compared.topic.tables[0].result
		var reasons []string
		for _, f := range result.Findings {
			reasons = append(reasons, f.Reason)
		}
		got := fmt.Sprintf("%v %d rows, %d tombstones", reasons, result.Plan.Rows, result.Plan.Deletes)
		if got != c.want || result.Outcome.Obstacle != c.obstacle || result.Converged() != (c.want == equal) {
			t.Errorf("%s: got %s with %+v, want %s with the obstacle %q", name, got, result.Outcome, c.want, c.obstacle)
		}
	}
}

func TestOldDeletesNeitherCountAgainstTheLimitNorRaiseIt(t *testing.T) {
	const old, unlogged = 2000, 101
	w := newWorld(t, 1, "codec: maxwell, mirror: true", "a")
	for id := range old {
		w.deleteWithoutTombstone(phaseEarlier, w.newRow("a", id), nil)
	}
	for id := range unlogged {
		w.publish(phaseEarlier, w.encoder, nil, w.newRow("a", old+id), nil)
	}
	compared := w.compare(usualOptions)
	w.outcome(compared)
	if r := compared.topic.tables[0].result; r.Plan.Deletes != old || r.Outcome.DeletesWaiting != unlogged {
		t.Errorf("the plan is %+v, and %d deletes wait", r.Plan, r.Outcome.DeletesWaiting)
	}
}

func TestKeysFromBeforeUniqueKeysAreOutdated(t *testing.T) {
	earlier := newWorld(t, 1, "codec: canal-json", "a", "b")
	w := newWorld(t, 1, "codec: canal-json, mirror: true, routes: [{table: 'shop.*', topic: all, unique_keys: true}]", "a", "b")
	live, deleted := rowOf("a", 1, firstValue), rowOf("a", 2, firstValue)
	w.publish(phaseEarlier, earlier.encoder, nil, live, nil)
	w.publish(phaseEarlier, earlier.encoder, deleted, nil, nil)
	w.publish(phaseEarlier, w.encoder, nil, live, nil)
	w.store(live)

	compared := w.compare(usualOptions)
	w.outcome(compared)
	// A database may map an old key to a live row, which is now in another partition.
	if r := compared.topic.tables[0].result; r.Equal != 1 || r.Extra != 2 || r.Outcome.Obstacle != policy.OtherPartition {
		t.Errorf("got %+v", r)
	}
}
