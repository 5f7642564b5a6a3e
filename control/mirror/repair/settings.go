package repair

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/configkey"
	"github.com/binlogmq/binlogmq/meta"
)

// TrackSettings voids the proofs that a configuration outdates. Call it before its sinks start.
func TrackSettings(ctx context.Context, saved *state.Destination, cfg *config.Config, d *config.Destination) error {
	for i := range d.Sinks {
		s := &d.Sinks[i]
		in := drift.Configured{Sink: s.Name, Mirror: factory.Fills(s), Selects: selectorOf(d, s, saved.History)}
		if recipe := currentRecipe(cfg, d, s); recipe != nil {
			in.Digest = digest(*recipe, d, s)
			in.Base, in.Rules, in.ColumnRules = splitRules(*recipe, d, s)
			in.MayApply = ruleMatcher(ctx, saved.History)
			in.Oversize = oversizeHash(s.Oversize, int(s.MaxMessage))
			if slices.ContainsFunc(in.Rules, drift.Rule.IsKeep) {
				last, err := state.LoadSinkState(ctx, saved.Store, state.SinkID(d.Name, s.Name))
				if err != nil {
					return err
				}
				in.KeptAll = last != nil && !last.RemovesGenerated
			}
			if err := addLegacySettings(ctx, &in, saved, d, s); err != nil {
				return err
			}
		}
		if in.Mirror && saved.Drifts.Sink(s.Name).Digest == "" {
			last, err := state.LoadSinkState(ctx, saved.Store, state.SinkID(d.Name, s.Name))
			if err != nil {
				return err
			}
			in.IsNew = last == nil
		}
		saved.Drifts.Apply(in)
	}
	return saved.Drifts.Save(ctx)
}

// addLegacySettings takes the settings that an earlier release did not track from the sink's cursor.
func addLegacySettings(ctx context.Context, in *drift.Configured, saved *state.Destination, d *config.Destination, s *config.Sink) error {
	known := saved.Drifts.Sink(s.Name)
	if known.Output.Hash == "" || known.Oversize != "" {
		return nil
	}
	recipe, err := savedRecipe(ctx, saved.Store, state.SinkID(d.Name, s.Name))
	if err != nil {
		return err
	}
	if known.Digest == "" {
		in.LegacyHash = legacyHash(d, s)
		in.LegacyDigest = in.Digest
	}
	if recipe == nil {
		return nil
	}
	if known.Digest == "" {
		in.LegacyDigest = digest(*recipe, d, s)
	}
	// With the policy stop, a recipe has neither the policy nor the limit.
	if recipe.Oversize != "" || s.Oversize != "stop" {
		in.LegacyOversize = oversizeHash(recipe.Oversize, recipe.MaxMessageBytes)
	}
	return nil
}

// oversizeHash returns [drift.Sink.Oversize].
func oversizeHash(policy string, limit int) string { return drift.Hash(policy, limit) }

func selectorOf(d *config.Destination, s *config.Sink, history *schema.History) drift.Selector {
	isNoOutbox, selection := factory.MatchTables(state.WithoutOutboxes(s)), factory.NewSelection(d, s, history)
	return func(t drift.SinkTable, caseless bool) bool {
		name := t.TableName().WithCaseless(caseless)
		return isNoOutbox(name) && selection.Publishes(name)
	}
}

// comparesLike reports whether a scan would read and repair in the same way under other settings.
// The drift log tracks those that shape the messages.
func (j *job) comparesLike(other *job) bool {
	access := func(s *config.Sink) []any { return []any{s.Kafka, s.Pulsar, s.Avro, s.Outbox, s.AutoRepair == nil} }
	return reflect.DeepEqual(access(j.sink), access(other.sink)) && j.basisHash("") == other.basisHash("")
}

// savedRecipe returns the output settings in a sink's cursor, or nil. Recovery reports a corrupt one.
func savedRecipe(ctx context.Context, store state.Store, id meta.Identity) (*bridge.Recipe, error) {
	saved, err := state.LoadSinkState(ctx, store, id)
	if saved == nil {
		return nil, err
	}
	recipe, _ := bridge.ParseRecipe(saved.Recipe)
	return recipe, nil
}

// currentDigest returns [drift.Sink.Digest].
func currentDigest(cfg *config.Config, d *config.Destination, s *config.Sink) string {
	if recipe := currentRecipe(cfg, d, s); recipe != nil {
		return digest(*recipe, d, s)
	}
	return ""
}

// currentRecipe returns nil if the sink keeps no proofs. Building the sink reports invalid settings.
func currentRecipe(cfg *config.Config, d *config.Destination, s *config.Sink) *bridge.Recipe {
	if s.AutoRepair == nil || s.File != nil {
		return nil
	}
	rule := bridge.KeyRule(s.KeyRule)
	previewer, err := factory.NewPreviewer(cfg, d, s, rule, nil)
	if err != nil {
		return nil
	}
	recipe, err := bridge.ParseRecipe(previewer.Settings())
	if err != nil {
		return nil
	}
	return recipe
}

var sinkKeys = configkey.NewIndex[config.Sink]()

// digest covers all that decides what the last message of a row should be, and which rows
// need one. A field of a recipe counts unless it is cleared here.
func digest(r bridge.Recipe, d *config.Destination, s *config.Sink) string {
	// A field that is saved under the name of a key has the effect that the key declares.
	for field, value := range reflect.ValueOf(&r).Elem().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if sinkKeys[name].Effect == configkey.Messages {
			value.SetZero()
		}
	}
	// An upgrade changes no row.
	r.Version = 0
	r.Rule = ""
	r.Semantics = 0
	// Another table leaves these alone.
	r.Filter = ""
	r.Rules.Outbox = nil
	// The last key and value stay the same.
	r.Delivery = ""
	// Comparisons ignore statements.
	r.RowQueryLength = 0
	// See oversizeHash.
	r.Oversize = ""
	r.MaxMessageBytes = 0
	return drift.Hash(r, s.Mirror, fillScope(d, s).Tables, fillScope(d, s).Where)
}

func fillScope(d *config.Destination, s *config.Sink) config.Snapshot {
	if s.Mirror {
		return d.Snapshot
	}
	return config.Snapshot{}
}

// The next three hashes are in the documents of release 0.4, so they must keep their values.
// A new field of these types needs the JSON option omitzero.

// legacyHash is what release 0.4 had instead of digest.
func legacyHash(d *config.Destination, s *config.Sink) string {
	columns, fill := slices.Clone(s.Columns), fillScope(d, s)
	for i := range columns {
		columns[i].HashSecret = ""
	}
	return drift.Hash(selectionHash(s), s.CanalJSON, s.CanalProtobuf, s.Maxwell, s.Debezium.WithModes(), s.Flat, s.Avro.Layout, cmp.Or(s.Avro.Types, "declared"), s.TimeZone,
		s.KeyRule, s.Partitioning, columns, d.Columns, s.Mirror, fill.Tables, fill.Where)
}

// selectionHash covers the settings that decide which rows have which keys in which topics.
func selectionHash(s *config.Sink) string {
	return drift.Hash(s.Topic, s.Routes, s.Filters, s.Codec, s.Key, s.KeyColumns)
}

// basisHash covers the settings whose change may remove an obstacle.
func (j *job) basisHash(topicSettings string) string {
	s, output := j.sink, j.Drifts.Sink(j.sink.Name).Output.Hash
	if s.AutoRepair == nil { // its settings are not tracked
		output = legacyHash(j.destination, s)
	}
	var broker any
	if s.Kafka != nil {
		broker = []any{s.Kafka.Delivery, s.Kafka.Topics, s.Kafka.Compression}
	} else {
		broker = []any{s.Pulsar.AdminURL != "", s.Pulsar.Topics, s.Pulsar.Compression}
	}
	return drift.Hash(output, j.limits.MaxDeletes, j.limits.AfterAlter, s.Tombstones, s.Oversize, s.MaxMessage, broker, topicSettings)
}
