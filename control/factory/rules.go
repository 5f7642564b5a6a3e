package factory

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/sink"
)

// rules converts a sink's rules to their stored form. It leaves out settings
// without effect, so that changing them starts no epoch.
func rules(d *config.Destination, s *config.Sink) (out transform.Rules) {
	out.Captured, out.Outbox = capturedColumns(d), outboxRules(s)
	for _, c := range s.Columns {
		rule := transform.ColumnRule{Table: c.Table, Include: c.Include, Exclude: c.Exclude, Mask: c.Mask, Hash: c.Hash, Truncate: c.Truncate, Keep: c.Keep,
			IfExists: c.IfExists, NoInherit: isFalse(c.Inherit), ClearKey: c.ClearKey, TruncateUTF16: c.TruncateUTF16}
		rule.Rename = c.Rename
		rule.Compute = c.Compute
		rule.Compatible = rule.Reshapes() && s.Imitates()
		if len(c.Mask) > 0 {
			rule.MaskLength = *c.MaskLength
		}
		if len(c.Hash) > 0 {
			rule.HashFormat, rule.HashAlgorithm, rule.HashSecret = c.HashFormat, c.HashAlgorithm, c.HashSecret.Reveal()
		}
		out.Columns = append(out.Columns, rule)
	}
	routes := s.Routes
	if last := s.KeyRoute(); last != nil {
		routes = append(slices.Clip(routes), *last)
	}
	for _, r := range routes {
		route := transform.Route{Table: r.Table, Regex: r.Regex, TopicRegex: r.TopicRegex, Topic: r.Topic, Lowercase: r.Lowercase, RenameSchemas: r.RenameSchemas}
		if *r.UniqueKeys {
			route.KeyField, route.KeyValue, route.KeyRegex = r.KeyField, r.KeyValue, r.KeyRegex
		}
		out.Routes = append(out.Routes, route)
	}
	for _, p := range s.Partitioning {
		rule := transform.PartitionRule{Table: p.Table, By: p.By, Columns: p.Columns, Fallback: p.Fallback, Hash: p.Hash, Partitions: p.Partitions}
		if p.Partition != nil {
			rule.Partition = *p.Partition
		}
		if strings.HasPrefix(p.Hash, "canal") { // Canal hashes values as it prints them
			rule.TimeZone = s.TimeZone
		}
		out.Partitioning = append(out.Partitioning, rule)
	}
	for _, f := range s.Filters {
		out.Filters = append(out.Filters, transform.FilterRule{Table: f.Table, Skip: f.Skip, Where: f.Where, SkipWhere: f.SkipWhere, IfExists: f.IfExists,
			NoInherit: isFalse(f.Inherit)})
	}
	return out
}

// SinkLines returns a function that finds the line of a key within a sink.
func SinkLines(cfg *config.Config, d *config.Destination, s *config.Sink) func(key string) int {
	line := DestinationLines(cfg, d)
	j := slices.IndexFunc(d.Sinks, func(other config.Sink) bool { return other.Name == s.Name })
	return func(key string) int { return line(fmt.Sprintf("sinks[%d].%s", j, key)) }
}

// NewPreviewer returns an encoder of the sink's messages that needs no broker.
// partitions returns a topic's partition count, or 0 if it is unknown.
// If partitions is nil, all partition counts are unknown.
func NewPreviewer(cfg *config.Config, d *config.Destination, s *config.Sink, rule bridge.KeyRule, partitions func(topic string) int32) (*encode.Previewer, error) {
	o, err := BridgeOptions(d, s, nil, offlineSink{partitions: partitions}, 0, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	o.Rules.Line, o.KeyRule = SinkLines(cfg, d, s), string(rule)
	if o.MaxMessageBytes == 0 { // only the broker knows the limit
		o.Oversize, o.DeadLetterTopic = encode.StopOversize, ""
	}
	return bridge.NewPreviewer(o)
}

// ComparablePreviewers returns previewers of a sink's saved output settings and of
// the configured ones. Both have the saved partition counts, and no partitions in
// a topic that the sink has not used.
func ComparablePreviewers(cfg *config.Config, d *config.Destination, s *config.Sink, saved *bridge.State, recipe *bridge.Recipe) (before, after *encode.Previewer, err error) {
	counts := func(topic string) int32 { return max(saved.Partitions[topic], saved.EarlierPartitions[topic]) }
	previous, err := PreviousSink(s, recipe)
	if err != nil {
		return nil, nil, err
	}
	o, err := BridgeOptions(d, previous, nil, offlineSink{partitions: counts}, 0, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, nil, err
	}
	configured, err := transform.WithSecretChecks(o.Rules, transform.Rules{}, d.Name)
	if err != nil {
		return nil, nil, err
	}
	if err := recipe.Follow(&o); err != nil {
		return nil, nil, err
	}
	if o.Rules, err = transform.WithSecretChecks(o.Rules, configured, d.Name); err != nil {
		return nil, nil, err
	}
	o.KeyRule = string(bridge.KeyRule(o.KeyRule).For(saved))
	o.Oversize, o.DeadLetterTopic = encode.StopOversize, ""
	if before, err = bridge.NewPreviewer(o); err != nil {
		return nil, nil, err
	}
	if after, err = NewPreviewer(cfg, d, s, bridge.KeyRule(s.KeyRule).For(saved), counts); err != nil {
		return nil, nil, err
	}
	before.KeyForms, after.KeyForms = saved.KeyForms, saved.KeyForms
	before.EarlierFilters, after.EarlierFilters = saved.EarlierFilters, saved.EarlierFilters
	return before, after, nil
}

// offlineSink answers the only question that planning asks of a broker.
type offlineSink struct {
	sink.Sink
	partitions func(topic string) int32
}

func (s offlineSink) Partitions(_ context.Context, topic string) (int32, error) {
	if s.partitions == nil {
		return 0, nil
	}
	return s.partitions(topic), nil
}

// SecretChecks returns a value that changes with any hash secret of a destination,
// and gives little help in guessing one.
func SecretChecks(d *config.Destination) string {
	var checks []string
	var known transform.Rules // a check value is slow to compute
	for i := range d.Sinks {
		checked, _ := transform.WithSecretChecks(rules(d, &d.Sinks[i]), known, d.Name) // building the pipeline reports an error
		for _, c := range checked.Columns {
			checks = append(checks, c.SecretCheck)
		}
		known.Columns = append(known.Columns, checked.Columns...)
	}
	slices.Sort(checks)
	return "v1:" + strings.Join(checks, "")
}
