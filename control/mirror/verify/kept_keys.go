package verify

import (
	"context"
	"math"
	"slices"

	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
)

// assignKeptKeys applies on_drop: keep to a topic whose messages do not name their tables.
//
// A key without a row may belong to any of them, so only the number of such keys is evidence. The
// first comparison after a drop counts them for the dropped tables. Suppose that it finds 500. The other
// tables are equal while there are at most 500. With 503, one of them has lost rows, and
// an operator must decide about all.
func (c decider) assignKeptKeys(ctx context.Context) {
	unnamed := c.env.format.Envelope == message.Flat && c.topic.tables[0].layout.KeyValue == ""
	onlyDropped := !c.topic.anonymous && c.topic.tables[0].result.Dropped
	if !c.env.driftSettings().KeepDropped || !unnamed || onlyDropped || c.selection.nominees != nil {
		return
	}
	isOrphan := func(b *bucket) bool { return b.isLiveKeyOfSink() && !b.Replaced }
	var orphans int64
	for _, t := range c.topic.tables {
		orphans += t.countKeys(isOrphan)
	}
	if orphans == 0 || c.knownOf(c.topic.tables[0]).Approved() {
		return
	}
	kept := min(orphans, c.countKeptKeys(ctx))
	comparesDropped := slices.ContainsFunc(c.topic.tables, func(t *table) bool { return t.result.Dropped })
	allAreExtra := kept < orphans && !comparesDropped // as for the verify command
	if kept == 0 || allAreExtra {
		return
	}
	// The table under which a key was found is a guess, so each gets the number that concerns it.
	for _, t := range c.topic.tables {
		for _, b := range t.buckets {
			b.Kept = isOrphan(b)
		}
		if t.result.Dropped {
			t.addOrphans(kept)
		} else if kept < orphans {
			t.addOrphans(orphans)
		}
	}
}

// addOrphans counts keys without planning their removal. The comparison after an approval does that.
func (t *table) addOrphans(keys int64) {
	b := &bucket{id: int32(len(t.buckets)), keys: keys}
	b.Difference = policy.Difference{Remove: true, Last: policy.Orphan}
	t.buckets = append(t.buckets, b)
}

// countKeptKeys returns the most keys that dropped tables may have left in the topic.
func (c decider) countKeptKeys(ctx context.Context) (keys int64) {
	log := c.env.opts.Drift
	for _, r := range log.FindRecords(c.env.sink.Name, func(r *drift.Record) bool { return r.Cause == event.DriftDrop && !r.IsShared() }) {
		t := log.Of(r.SinkTable, "")
		name := r.TableName().WithCaseless(c.topic.tables[0].name.Caseless)
		switch {
		case !t.WasDropped() || c.env.topicOf(ctx, name) != c.topic.name:
		case t.Checked.Before(t.Dropped): // they have not been counted, or cannot be without a definition
			return math.MaxInt64
		default:
			keys = max(keys, t.Waiting())
		}
	}
	return keys
}
