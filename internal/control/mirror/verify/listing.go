package verify

import (
	"context"
	"math"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/control/factory"
	"github.com/binlogmq/binlogmq/internal/control/mirror/drift"
)

// listing is the tables that the sink publishes, with their topics.
type listing struct {
	tables   []drift.ListedTable
	caseless bool
	version  int64 // see state.DriftLog.TablesVersion

	apart map[topicShape]bool // see standsApart
}

// list asks the source for the tables that the sink publishes.
func (s *session) list(ctx context.Context) ([]drift.ListedTable, error) {
	if err := s.loadFormat(ctx); err != nil {
		return nil, err
	}
	l := &listing{version: s.opts.Drift.TablesVersion(), apart: map[topicShape]bool{}}
	names, err := s.source.Tables(ctx, math.MaxInt)
	if err != nil {
		return nil, err
	}
	published := factory.MatchTables(s.sink.Tables)
	for _, name := range names {
		if l.caseless = name.Caseless; published(name) {
			l.tables = append(l.tables, drift.ListedTable{SinkTable: s.sinkTable(name), Topic: s.topicOf(ctx, name), Caseless: name.Caseless})
		}
	}
	s.listing = l
	return l.tables, nil
}

// topicOf ignores a routing error, which comes up again in describe.
func (s *session) topicOf(ctx context.Context, name connector.TableName) string {
	to, _ := s.format.shaped.Preview(ctx, &event.Event{Table: &event.Table{Schema: name.Schema, Name: name.Table, Caseless: name.Caseless}}, nil)
	return to.Topic
}

// TableName returns a table's name as the connector has it.
func TableName(t drift.ListedTable) connector.TableName {
	return connector.TableName{Schema: t.Schema, Table: t.Table, Caseless: t.Caseless}
}

func (s *session) sinkTable(name connector.TableName) drift.SinkTable {
	return drift.SinkTable{Sink: s.sink.Name, Schema: name.Schema, Table: name.Table}
}
