package verify

import (
	"context"
	"math"
	"slices"

	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// catalog knows which tables the sink publishes to which topics.
type catalog struct {
	*shaper
	listing *listing
	dropped map[tablename.Ref]string // the last definitions of the tables that the source takes as empty
}

// listing is the tables that the sink publishes, with their topics.
type listing struct {
	tables   []drift.ListedTable
	caseless bool
	version  int64 // see state.DriftLog.TablesVersion

	apart map[topicShape]bool // see standsApart
}

// list asks the source for the tables that the sink publishes.
func (s *catalog) list(ctx context.Context) ([]drift.ListedTable, error) {
	if err := s.loadFormat(ctx); err != nil {
		return nil, err
	}
	l := &listing{version: s.opts.Drift.TablesVersion(), apart: map[topicShape]bool{}}
	names, err := s.source.Tables(ctx, math.MaxInt)
	if err != nil {
		return nil, err
	}
	published, err := s.publishedTables(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if l.caseless = name.Caseless; published(name) {
			l.tables = append(l.tables, drift.ListedTable{SinkTable: s.sinkTable(name), Topic: s.topicOf(ctx, name), Caseless: name.Caseless})
		}
	}
	s.listing = l
	return l.tables, nil
}

// publishedTables matches the tables that the sink selects and does not hold back. Call it after
// listing them, so that none is newer than its lineage.
func (s *catalog) publishedTables(ctx context.Context) (func(tablename.Ref) bool, error) {
	history := s.opts.History
	if history == nil && s.history != nil && factory.HasRowRules(s.destination) {
		cursor, err := s.loadCursor(ctx)
		if err != nil {
			return nil, err
		}
		if err := s.source.TraceLineage(ctx, cursor.Position); err != nil {
			s.log.Warn("cannot search the unread binlog for copies", "error", err)
		}
		history = s.history
	}
	if history == nil && s.history != nil && factory.HasColumnRules(s.destination) { // they hold back only what the history has marked
		if err := s.history.Load(ctx); err != nil {
			return nil, err
		}
		history = s.history
	}
	return factory.NewSelection(s.destination, s.sink, history).Publishes, nil
}

// topicOf ignores a routing error, which comes up again in describe.
func (s *catalog) topicOf(ctx context.Context, name tablename.Ref) string {
	to, _ := s.format.shaped.Preview(ctx, &event.Event{Table: event.TableOf(name)}, nil)
	return to.Topic
}

// findDropped returns the tables that automatic repairs compare as empty ones.
func (s *catalog) findDropped(ctx context.Context) (tables []drift.ListedTable) {
	for name := range s.dropped {
		s.source.AssumeEmpty(name, "")
	}
	s.dropped = map[tablename.Ref]string{}
	for _, r := range s.opts.Drift.FindRecords(s.sink.Name, func(r *drift.Record) bool { return r.Definition != "" }) {
		if s.opts.Automatic == nil || slices.ContainsFunc(s.listing.tables, func(t drift.ListedTable) bool { return t.SinkTable == r.SinkTable }) {
			continue
		}
		t := drift.ListedTable{SinkTable: r.SinkTable, Caseless: s.listing.caseless}
		if name := t.Ref(); matches(s.destination.Tables, name) && matches(factory.PublishedTables(s.destination, s.sink), name) {
			t.Topic, s.dropped[name] = s.topicOf(ctx, name), r.Definition
			s.source.AssumeEmpty(name, r.Definition)
			tables = append(tables, t)
		}
	}
	return tables
}

// routedTo returns the listed tables of a topic.
func (s *catalog) routedTo(topic string) map[tablename.Ref]bool {
	names := map[tablename.Ref]bool{}
	for _, t := range s.listing.tables {
		if t.Topic == topic {
			names[t.Ref()] = true
		}
	}
	return names
}

// route returns the topics of the selected tables, in the order of the listing, and all tables of each.
func (s *catalog) route(ctx context.Context, selected func(tablename.Ref) bool) (topics []string, routed map[string][]tablename.Ref, err error) {
	if s.listing == nil || s.listing.version != s.opts.Drift.TablesVersion() {
		_, err = s.list(ctx)
	} else {
		err = s.loadFormat(ctx)
	}
	if err != nil {
		return nil, nil, err
	}
	tables := slices.Concat(s.listing.tables, s.findDropped(ctx))
	routed = map[string][]tablename.Ref{}
	for _, t := range tables {
		if routed[t.Topic] == nil && selected(t.Ref()) {
			topics = append(topics, t.Topic)
			routed[t.Topic] = []tablename.Ref{}
		}
	}
	for _, t := range tables {
		if routed[t.Topic] != nil {
			routed[t.Topic] = append(routed[t.Topic], t.Ref())
		}
	}
	return topics, routed, nil
}
