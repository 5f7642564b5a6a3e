package factory

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// An edit of the file can give rows other keys in the same topic. With bigint.unsigned.handling.mode:
// precise, for example, {"id":1} becomes {"id":"AQ=="}. No later message then replaces or deletes the
// earlier key. The encoder reports that after an ALTER TABLE, but it never sees two sets of settings.

// MayChangeKeys reports whether output settings differ in anything that keys depend on.
func MayChangeKeys(a, b *bridge.Recipe) bool {
	ofKeys := func(r *bridge.Recipe) string {
		rules := transform.Rules{Columns: r.Rules.Columns, Routes: r.Rules.Routes}
		text, _ := json.Marshal([]any{r.CodecID, r.Compatibility, r.Key, r.KeyColumns, r.KeyRule, rules}) // plain data
		return string(text)
	}
	return ofKeys(a) != ofKeys(b)
}

// ChangedKeys returns a drift event for each table whose rows have messages under last, the sink's
// saved output settings, and now get other keys in the same topic. An error means that the source did not answer.
func ChangedKeys(ctx context.Context, source Source, cfg *config.Config, d *config.Destination, s *config.Sink, saved *bridge.State, last *bridge.Recipe) ([]event.Drift, error) {
	before, after, err := ComparablePreviewers(cfg, d, s, saved, last)
	if err != nil {
		return nil, nil // the sink is of another kind now, or building it reports the error
	}
	tables, err := tablesInUsedTopics(ctx, source, d, s, saved, after)
	if err != nil {
		return nil, err
	}
	wasPublished := SavedSelection(last, nil).Matches
	tables = slices.DeleteFunc(tables, func(t tablename.Ref) bool { return !wasPublished(t) })
	if len(tables) == 0 {
		return nil, nil
	}
	earlier, _ := WithCodec(s, last.CodecID) // the previewers have restored it too
	offsetsDiffer := keyOffsets(earlier) != keyOffsets(s)

	var events []event.Drift
	err = source.Describe(ctx, tables, func(t connector.Description) {
		if t.Err == nil && keysDiffer(ctx, before, after, t.Definition, offsetsDiffer) {
			events = append(events, event.Drift{Schema: t.Schema, Table: t.Table, Caseless: t.Caseless,
				Cause: event.DriftKeyChange, Detail: "the sink's new settings give its rows other keys"})
		}
	})
	return events, err
}

// keysDiffer compares the keys of sample rows. None of those is in a repeated hour, which key_offsets concerns.
func keysDiffer(ctx context.Context, before, after *encode.Previewer, t *event.Table, offsetsDiffer bool) bool {
	layout, err := before.Layout(ctx, t)
	if err != nil || len(layout.Key) == 0 {
		return false
	}
	old, _ := before.SampleKeys(ctx, t) // after an error, the table can have no messages
	now, _ := after.SampleKeys(ctx, t)
	if len(old) == 0 || len(now) == 0 || old[0].Topic != now[0].Topic {
		return false
	}
	sameKeys := slices.EqualFunc(old, now, func(a, b encode.KeySample) bool { return a.Key == b.Key })
	otherOffsets := offsetsDiffer && hasTimestampKey(t, layout)
	return !sameKeys || otherOffsets
}
