package factory

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// A default can change under a sink that has published: with a release, or with an edit of the
// keys that it depends on. If the file omits such a key, and the sink ran with another value, it
// stops before that changes a table's messages. Only the file can then choose a value.

// sinkDefault is a key of a sink whose default can change its keys or bytes.
type sinkDefault struct {
	place, key string // where the key belongs in a file, and its name there
	changes    string // the part of the messages that depends on it
	former     string // the first default, which the digests still assume

	omitted func(*config.Sink) bool
	set     func(s *config.Sink, value string)
	value   func(*config.Sink) string // in effect, also if omitted

	// These are optional.
	caveat    string                                 // of the new value, if it is not newTopicsCaveat
	overruled func(earlier, now *config.Sink) bool   // the user has chosen other messages anyway
	affects   func(*event.Table, encode.Layout) bool // for a difference that sample rows do not show
}

const newTopicsCaveat = "and use new topics if consumers keep rows by key"

// sinkDefaults is the only place that a new one needs, provided that [savedSink] restores its value.
var sinkDefaults = []sinkDefault{
	{
		place: "the sink", key: "unique_keys", changes: "keys", former: "false",
		omitted: func(s *config.Sink) bool { return s.UniqueKeys == nil },
		set:     func(s *config.Sink, value string) { s.UniqueKeys = new(value == "true") },
		value:   func(s *config.Sink) string { return fmt.Sprint(s.KeyRoute() != nil) },
	},
	{
		place: "the sink's avro section", key: "types", changes: "field types", former: "declared",
		omitted: func(s *config.Sink) bool { return s.Avro.Types == "" },
		set:     func(s *config.Sink, value string) { s.Avro.Types = value },
		value:   (*config.Sink).AvroTypes,
	},
	{
		place: "the sink", key: "key_offsets", changes: "keys in a repeated hour", former: "false",
		omitted:   func(s *config.Sink) bool { return s.KeyOffsets == nil },
		set:       func(s *config.Sink, value string) { s.KeyOffsets = new(value == "true") },
		value:     func(s *config.Sink) string { return fmt.Sprint(keyOffsets(s)) },
		overruled: func(earlier, now *config.Sink) bool { return earlier.TimeZone != now.TimeZone },
		affects:   hasTimestampKey,
	},
	{
		place: "the sink", key: "tombstones", changes: "deletes", former: "false",
		omitted:   (*config.Sink).ImpliesUnwrappedTombstones,
		set:       func(s *config.Sink, value string) { s.Tombstones = new(value == "true") },
		value:     func(s *config.Sink) string { return fmt.Sprint(*s.Tombstones) },
		caveat:    "which erases deleted rows from the topics, but needs consumers that accept null values",
		overruled: changesDeleteMode,
		affects:   func(_ *event.Table, l encode.Layout) bool { return len(l.Key) > 0 },
	},
}

func changesDeleteMode(earlier, now *config.Sink) bool {
	a, b := earlier.Debezium.Unwrap, now.Debezium.Unwrap
	return a == nil || b == nil || a.Deletes != b.Deletes
}

func hasTimestampKey(t *event.Table, l encode.Layout) bool {
	return slices.ContainsFunc(l.Key, func(i int) bool {
		published := l.Published(t.Columns[i].Name)
		hashed := published != nil && published.Masked
		return t.Columns[i].Class == event.ClassTimestamp && !hashed
	})
}

// WithFrozenDefaults returns a destination with the defaults that a cluster's digests assume. Neither
// a new default nor a line that keeps the former one then changes those digests.
func WithFrozenDefaults(d *config.Destination) *config.Destination {
	former := *d
	former.Versioned = cmp.Or(d.Versioned, config.VersionedLive)
	former.Sinks = slices.Clone(d.Sinks)
	for i := range former.Sinks {
		for _, def := range sinkDefaults {
			if def.omitted(&former.Sinks[i]) {
				def.set(&former.Sinks[i], def.former)
			}
		}
	}
	return &former
}

// WritesOutDefault reports whether an edit adds a key whose omission can stop a sink. The edit
// ends that stop even if its value is the default, and so changes no setting.
func WritesOutDefault(old, next *config.Sink) bool {
	choosesZone := ShiftsSilently(old) && !next.OmitsTimeZone()
	return choosesZone || slices.ContainsFunc(sinkDefaults, func(def sinkDefault) bool { return def.omitted(old) && !def.omitted(next) })
}

// savedSink returns s with the values of sinkDefaults that saved output settings have.
func savedSink(s *config.Sink, saved *bridge.Recipe) (*config.Sink, error) {
	earlier, err := WithCodec(s, saved.CodecID)
	earlier.UniqueKeys = new(slices.ContainsFunc(saved.Rules.Routes, func(r transform.Route) bool { return r.Topic == "" }))
	earlier.Tombstones = new(saved.Tombstones)
	return earlier, err
}

// DefaultChange is a key that the file omits, and whose default is not what was last in effect.
type DefaultChange struct {
	sinkDefault
	was, now string
}

// VersionedChange is the change of system_versioned from one value to another.
func VersionedChange(was, now string) DefaultChange {
	return DefaultChange{sinkDefault{place: "the pipeline", key: "system_versioned", changes: "keys and rows"}, was, now}
}

// DefaultChanges compares a sink with the output settings that it last ran with, which may be nil.
func DefaultChanges(s *config.Sink, saved *bridge.Recipe) (changes []DefaultChange) {
	if saved == nil || s.Imitates() {
		return nil
	}
	earlier, err := savedSink(s, saved)
	if err != nil || earlier.Codec != s.Codec { // with another codec, the user has chosen other messages
		return nil
	}
	for _, def := range sinkDefaults {
		was, now := def.value(earlier), def.value(s)
		overruled := def.overruled != nil && def.overruled(earlier, s)
		if def.omitted(s) && was != now && !overruled {
			changes = append(changes, DefaultChange{def, was, now})
		}
	}
	return changes
}

// Keeping returns a sink with the lines that undo the changes.
func Keeping(s *config.Sink, changes ...DefaultChange) *config.Sink {
	kept := *s
	for _, c := range changes {
		c.set(&kept, c.was)
	}
	return &kept
}

// Stop returns the error for the tables whose messages would change, or nil without any.
// publisher names the sink or the destination.
func (c DefaultChange) Stop(publisher string, tables []tablename.Ref) error {
	if len(tables) == 0 {
		return nil
	}
	var names []string
	for _, t := range tables[:min(len(tables), MaxNamedTables)] {
		names = append(names, t.String())
	}
	if more := len(tables) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return errcode.EngineDefaultChanged.Errorf("%s has published with %s: %s, and the default is now %s, which would change the %s of %s",
		publisher, c.key, c.was, c.now, c.changes, strings.Join(names, ", ")).
		WithFixf("to keep them, add to %s: `%s: %s`; to change them, add `%[2]s: %[4]s`, %s", c.place, c.key, c.was, c.now, cmp.Or(c.caveat, newTopicsCaveat))
}

// CheckDefaultChanges returns the stop of a sink if a change affects a table in a topic that
// it has used. Another error means that the source did not answer.
func CheckDefaultChanges(ctx context.Context, source Source, cfg *config.Config, d *config.Destination, s *config.Sink, saved *bridge.State, changes []DefaultChange) error {
	previewer := func(s *config.Sink) (*encode.Previewer, error) {
		rule := bridge.KeyRule(s.KeyRule)
		return NewPreviewer(cfg, d, s, rule.For(saved), func(topic string) int32 { return max(saved.Partitions[topic], saved.EarlierPartitions[topic]) })
	}
	now, err := previewer(s)
	if err != nil {
		return nil // building the sink reports it
	}
	tables, err := tablesInUsedTopics(ctx, source, d, s, saved, now)
	if err != nil {
		return err
	}
	var stops []error
	for _, c := range changes {
		kept, err := previewer(Keeping(s, c))
		if err != nil {
			continue // the file could not have that line either
		}
		var affected []tablename.Ref
		err = source.Describe(ctx, tables, func(t connector.Description) {
			if t.Err != nil || c.messagesDiffer(ctx, kept, now, t.Definition) {
				affected = append(affected, t.Ref)
			}
		})
		if err != nil {
			return err
		}
		stops = append(stops, c.Stop("sink "+s.Name, affected))
	}
	return errors.Join(stops...)
}

// tablesInUsedTopics returns those of a sink's tables that a previewer routes to a topic that the sink has used.
func tablesInUsedTopics(ctx context.Context, source Source, d *config.Destination, s *config.Sink, saved *bridge.State, previewer *encode.Previewer) ([]tablename.Ref, error) {
	tables, err := source.Tables(ctx, math.MaxInt32)
	published := MatchTables(PublishedTables(d, s))
	return slices.DeleteFunc(tables, func(t tablename.Ref) bool {
		to, _ := previewer.Preview(ctx, &event.Event{Table: event.TableOf(t)}, nil)
		return !published(t) || !saved.HasUsed(to.Topic)
	}), err
}

// messagesDiffer compares the keys and the schemas of a table. An error is the same for both
// previewers, or else counts as a difference.
func (c DefaultChange) messagesDiffer(ctx context.Context, a, b *encode.Previewer, t *event.Table) bool {
	if c.affects != nil {
		layout, err := b.Layout(ctx, t)
		return err == nil && c.affects(t, layout)
	}
	keysOfA, _ := a.SampleKeys(ctx, t)
	keysOfB, _ := b.SampleKeys(ctx, t)
	placedByA, _ := a.Preview(ctx, &event.Event{Table: t}, nil)
	placedByB, _ := b.Preview(ctx, &event.Event{Table: t}, nil)
	return !slices.Equal(keysOfA, keysOfB) || placedByA.Schemas != placedByB.Schemas
}
