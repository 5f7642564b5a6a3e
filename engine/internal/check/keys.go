package check

import (
	"context"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/internal/value/timeformat"
)

// unusedPartitions warns that the sink's next start will move keys, or that a mirror leaves partitions empty.
func (c *sinkCheck) unusedPartitions(ctx context.Context) {
	if c.broker == nil || c.saved == nil || len(c.saved.Partitions) == 0 || c.sectionFailed() {
		return
	}
	unused, _ := bridge.NewPartitionPolicy(c.sink).Unused(ctx, c.broker, c.saved) // the broker check reports an error
	if problem, fix := unused.Describe(); problem != "" {
		c.warn(problem, fix)
	}
}

// changedDefaults reports the stop of a sink whose messages a default would change. After a stop, it
// gives c.sink the lines that keep them, so that other checks do not report that change too.
func (c *sinkCheck) changedDefaults(ctx context.Context) {
	changes, err := c.CheckDefaults(ctx, c.source, c.cfg, withoutFilters(c.sink))
	if err == nil {
		return
	}
	c.failedEach(err)
	c.sink = factory.Keeping(c.sink, changes...)
}

// movedKeys warns if the settings give rows other topics, keys or partitions than the
// saved ones, under which the sink has published. It returns the tables concerned.
func (c *sinkCheck) movedKeys(ctx context.Context) (all []string) {
	s, saved := c.sink, c.saved
	if saved == nil || s.File != nil || saved.Fingerprint == c.publisher.Bridge.Fingerprint() {
		return nil
	}
	recipe := state.LastRecipe(saved)
	if recipe == nil {
		return nil // the sink has not run yet
	}
	before, after, err := factory.ComparablePreviewers(c.cfg, c.Config, s, saved, recipe)
	if err != nil {
		c.warnOf("cannot tell whether the changed settings move keys", err)
		return nil
	}
	published, moved := factory.MatchTables(recipe.Tables), map[string][]string{}
	filter := factory.MatchTables(recipe.FilterPatterns())
	both := []ruleScope{{matches: func(t tablename.Ref) bool { return published(t) && filter(t) }}}
	var unfilled []tablename.Ref
	err = c.source.Sample(ctx, c.selectTables(s.Tables, both), 0, func(t tablename.Ref, e *event.Event, err error) error {
		if err == nil { // the check of the rules reports errors
			if what := keyChange(ctx, before, after, e.Table); what != "" {
				moved[what] = append(moved[what], t.String())
				if what == movesTopic && !c.fillable[t] {
					unfilled = append(unfilled, t)
				}
			}
		}
		return nil
	})
	if err != nil {
		c.unchecked(SeverityWarning, "whether the changed settings move keys", err)
	}
	for _, what := range []string{movesTopic, movesKeys, movesPartitions} {
		if names := moved[what]; len(names) > 0 {
			fix := movedKeysFix[what]
			if factory.Fills(s) {
				fix = movedMirrorFix[what]
			}
			if factory.Fills(s) && what == movesTopic && len(unfilled) > 0 {
				fix = "before you move the consumers, publish the rows that the mirror will not: " + state.SnapshotCommand(c.cfg.Path(), c.Config.Name, s.Name, state.Patterns(unfilled))
			}
			all = append(all, names...)
			c.warn(fmt.Sprintf(what, listNames(names)), fix)
		}
	}
	if len(moved) == 0 && recipe.Compatibility != c.publisher.Bridge.Recipe().Compatibility {
		c.warn("changing compatibility changes the bytes and partitions of keys with emoji, control characters or empty strings", movedKeysFix[movesKeys])
	}
	return all
}

// The ways in which settings can move a table's rows.
const (
	movesTopic      = "the new settings publish %s to other topics, which lack the earlier messages"
	movesKeys       = "the new settings change the message keys of %s in topics that hold messages, so rows move to other partitions and deletes miss the earlier keys"
	movesPartitions = "the new settings move the keys of %s to other partitions in topics that hold messages, so a row's new messages can overtake its earlier ones"
)

var movedKeysFix = map[string]string{
	movesTopic:      "take a snapshot after the change",
	movesKeys:       "publish to a new topic and take a snapshot",
	movesPartitions: "let consumers catch up first; for a compacted topic, publish to a new one and take a snapshot",
}

// movedMirrorFix replaces movedKeysFix for a sink that needs no snapshot.
var movedMirrorFix = map[string]string{
	movesTopic:      "move the consumers once the mirror has filled the new topics",
	movesKeys:       "publish to a new topic, which the mirror fills",
	movesPartitions: "publish to a new topic, which the mirror fills",
}

// keyChange returns how a table's rows move, or "" if they stay or have no messages.
func keyChange(ctx context.Context, before, after *encode.Previewer, t *event.Table) string {
	old, oldErr := before.SampleKeys(ctx, t)
	now, err := after.SampleKeys(ctx, t)
	differ := func(field func(encode.KeySample) any) bool {
		return !slices.EqualFunc(old, now, func(a, b encode.KeySample) bool { return field(a) == field(b) })
	}
	switch {
	case oldErr != nil || err != nil || len(old) == 0 || len(now) == 0 || old[0].Partition < 0:
		return ""
	case old[0].Topic != now[0].Topic:
		return movesTopic
	case differ(func(s encode.KeySample) any { return s.Key }):
		return movesKeys
	case differ(func(s encode.KeySample) any { return s.Partition }):
		return movesPartitions
	}
	return ""
}

// isoKeys names the key columns that do not get the pattern of their type.
func (c *sinkCheck) isoKeys(ctx context.Context, formats timeformat.Set, t *event.Table) {
	layout, err := c.previewer.Layout(ctx, t)
	if err != nil {
		return // Preview reports it
	}
	for _, column := range layout.Value.Columns {
		if column.InKey && formats.Loses(&column) {
			c.warn(fmt.Sprintf("table %s: key column %s gets ISO 8601 text, because debezium.time_formats would lose part of it", t.FullName(), column.Name),
				timeformat.KeyFix)
		}
	}
}
