package verify

import (
	"context"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// selection is the tables of one comparison, with all that lasts until its repairs are confirmed.
type selection struct {
	env       *environment
	selected  func(tablename.Ref) bool
	described map[tablename.Ref]connector.DescribedTable // only for small and merged tables
	tables    []*table
	topics    []*topic
	nominees  *nominees // nil means all keys
	plan      *plan
	attempts  attempts
	passes    *passes // of the running stage
}

// prepare describes the selected tables, and groups them by topic.
func (s *environment) prepare(ctx context.Context, selected func(tablename.Ref) bool) (*selection, error) {
	return s.withRenames(ctx, func() (*selection, error) { return s.describeTables(ctx, selected) })
}

// withRenames repeats describe if it may not have known the renames that came after the schema
// history was loaded. Rules follow them (I16).
func (s *environment) withRenames(ctx context.Context, describe func() (*selection, error)) (*selection, error) {
	described, err := describe()
	if err != nil || !described.mayLackRenames() {
		return described, err
	}
	cursor, err := s.loadCursor(ctx) // first, so that the history reaches it
	if err != nil {
		return nil, err
	}
	if err := s.openSource(); err != nil {
		return nil, err
	}
	if err := s.source.TraceLineage(ctx, cursor.Position); err != nil {
		s.log.Warn("cannot search the unread binlog for renames", "error", err)
	}
	return describe()
}

func (s *selection) mayLackRenames() bool {
	hides := len(s.env.destination.Columns)+len(s.env.sink.Columns)+len(s.env.sink.Filters) > 0
	if hides && s.env.statements != s.env.opts.Drift.Statements() {
		return true
	}
	return slices.ContainsFunc(s.tables, func(t *table) bool {
		code := errcode.Of(t.result.Err)
		return code == errcode.SourceColumnRule || code == errcode.SinkRuleInvalid || code == errcode.SinkKeyColumnMissing
	})
}

// describeTables is prepare with the lineage that is known so far.
func (s *environment) describeTables(ctx context.Context, selected func(tablename.Ref) bool) (*selection, error) {
	topics, routed, err := s.route(ctx, selected)
	if err != nil {
		return nil, err
	}
	described := &selection{env: s, selected: selected}
	for _, name := range topics {
		described.addTopic(ctx, name, routed[name])
	}
	return described, context.Cause(ctx)
}

func (s *selection) addTopic(ctx context.Context, name string, routed []tablename.Ref) {
	topic, flat := &topic{name: name}, s.env.format.Envelope == message.Flat
	var tables []*table
	origins := map[string]bool{}
	rivals := map[tablename.Ref]bool{} // their rows can have the keys of selected ones
	for _, selected := range []bool{true, false} {
		if !selected && (len(tables) == len(routed) || s.env.standsApart(ctx, tables[0], routed)) {
			break
		}
		for _, n := range routed {
			if s.selected(n) != selected {
				continue
			}
			rivals[n] = !selected && s.env.canShareKeys(ctx, tables[0], n)
			if matters := selected || rivals[n] || flat; !matters { // flat messages do not name their table
				continue
			}
			t := &table{name: n, result: Result{Name: n, Destination: s.env.destination.Name, Sink: s.env.sink.Name, Table: n.String(), Topic: name}}
			t.former, t.result.Dropped = s.env.dropped[n]
			t.definition = s.described[n].Table
			t.result.Err = s.env.describe(ctx, t)
			tables = append(tables, t)
			if len(t.layout.Key) > 0 {
				looksLikeAnother := flat && origins[t.layout.KeyValue]
				topic.anonymous = topic.anonymous || looksLikeAnother
				origins[t.layout.KeyValue] = true
			}
		}
	}
	for _, t := range tables {
		if t.keyless && flat && len(origins) > 0 { // it would be given the messages of the others
			t.result.Err = errNoKey
		}
	}
	// Only the rows of all its tables explain the messages of an anonymous topic.
	obstacle := slices.IndexFunc(tables, func(t *table) bool { return t.result.Err != nil && len(t.layout.Key) > 0 })
	for _, t := range tables {
		if !topic.anonymous && !s.selected(t.name) && (!rivals[t.name] || t.result.Err != nil) {
			continue
		}
		if topic.anonymous && obstacle >= 0 && t.result.Err == nil {
			t.result.Err = errcode.VerifyNotComparable.Errorf("its messages look like those of %s, which cannot be compared", tables[obstacle].result.Table).
				WithFix("set unique_keys: true on a route")
		}
		t.id, s.tables = int32(len(s.tables)), append(s.tables, t)
		if t.result.Err == nil {
			topic.tables = append(topic.tables, t)
		}
	}
	topic.partial = len(topic.tables) < len(routed)
	if len(topic.tables) > 0 {
		s.topics = append(s.topics, topic)
	}
}

// omitted reports whether a table is selected, but was not compared.
func (s *selection) omitted(of drift.SinkTable) (tablename.Ref, bool) {
	name := of.TableName().WithCaseless(s.env.listing.caseless)
	return name, s.selected(name) && !slices.ContainsFunc(s.tables, func(t *table) bool { return t.name == name })
}

// compare replaces the plan, and the results of the topics' tables.
func (s *selection) compare(ctx context.Context, topics []*topic, report func(*Result)) error {
	s.plan.clear()
	s.plan = newPlan(&s.env.opts)
	return s.compareMore(ctx, topics, report)
}

// compareMore is like compare, but adds to the plan.
func (s *selection) compareMore(ctx context.Context, topics []*topic, report func(*Result)) error {
	for _, topic := range topics {
		if err := newComparison(s, topic).run(ctx); err != nil {
			return fmt.Errorf("topic %s: %w", topic.name, err)
		}
		for _, t := range topic.tables {
			report(&t.result)
		}
	}
	return nil
}

// confirm is compare after a repair.
func (s *selection) confirm(ctx context.Context, topics []*topic, report func(*Result)) error {
	if len(topics) != 1 {
		return s.compare(ctx, topics, report)
	}
	topic := topics[0]
	c := topic.tables[0].comparison
	confirmed, err := c.confirmMessages(ctx)
	if !confirmed && err == nil {
		confirmed, err = c.confirmRows(ctx)
	}
	if err != nil && errcode.Of(err) != errcode.VerifyTopicUnreadable { // a full comparison handles a deleted topic
		return fmt.Errorf("topic %s: %w", topic.name, err)
	}
	if !confirmed {
		return s.compare(ctx, topics, report)
	}
	for _, t := range topic.tables {
		report(&t.result)
	}
	return nil
}
