package state

import (
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
)

// ListedTable is a table that a sink publishes.
type ListedTable struct {
	SinkTable
	Topic    string
	Caseless bool
}

// TableName returns the name as the connector has it.
func (t ListedTable) TableName() connector.TableName {
	return connector.TableName{Schema: t.Schema, Table: t.Table, Caseless: t.Caseless}
}

// TablesVersion changes whenever the stream creates, renames or drops a table.
func (l *DriftLog) TablesVersion() int64 { return l.tablesVersion.Load() }

// Statements counts the DDL statements that the stream has read.
func (l *DriftLog) Statements() int64 { return l.statements.Load() }

// SetTables notes the tables that a sink publishes, and drops the drift of those that its
// patterns no longer select. The log keeps the slice.
func (l *DriftLog) SetTables(sink string, tables []ListedTable, selected func(SinkTable) bool) {
	removed := func(t SinkTable) bool { return t.Sink == sink && t.Table != "" && !selected(t) }
	l.update(func(s *driftState) (changed bool) {
		for _, t := range l.listed[sink] {
			if removed(t.SinkTable) {
				l.entry(t.SinkTable).Topic = t.Topic
			}
		}
		for name, t := range l.tables {
			if name.Sink == sink && removed(name) != t.Unpublished {
				*t = CheckedTable{SinkTable: name, Topic: t.Topic, Charged: t.Charged, Unpublished: !t.Unpublished}
				changed = true
			}
		}
		l.forgetDropped(sink, tables)
		if l.listed == nil {
			l.listed = map[string][]ListedTable{}
		}
		l.listed[sink] = tables
		records := len(s.Records)
		s.Records = slices.DeleteFunc(s.Records, func(r DriftRecord) bool { return removed(r.SinkTable) })
		return changed || len(s.Records) < records
	})
}

// forgetDropped bounds the entries of a source that keeps creating and dropping tables (I9).
func (l *DriftLog) forgetDropped(sink string, tables []ListedTable) {
	needed := map[SinkTable]bool{{Sink: sink}: true}
	for _, t := range tables {
		needed[t.SinkTable] = true
	}
	for _, r := range l.state.Records {
		needed[r.SinkTable] = true
	}
	for name, t := range l.tables {
		recent := time.Since(t.Checked) < time.Hour || time.Since(t.Covered) < time.Hour
		if name.Sink == sink && !needed[name] && !recent && !t.Unpublished && !t.guards() {
			delete(l.tables, name)
		}
	}
}

// HasUnpublished reports whether a topic may have keys of a table that the sink no longer publishes.
func (l *DriftLog) HasUnpublished(sink, topic string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, t := range l.tables {
		if t.Unpublished && t.Sink == sink && t.Topic == topic {
			return true
		}
	}
	return false
}

// TableDrift is all that a DriftLog knows about one table.
type TableDrift struct {
	CheckedTable
	Audit Audit // of its sink

	// Records has the table's own, followed by those for several tables that it has
	// not been compared since.
	Records []DriftRecord
}

// Of returns what is known about a table. topic may be "" for one that does not exist.
func (l *DriftLog) Of(table SinkTable, topic string) *TableDrift {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.of(table, topic, l.state.Records, l.state.Records)
}

// of searches two lists of records: one for the table's own, and one for the others.
func (l *DriftLog) of(table SinkTable, topic string, own, shared []DriftRecord) *TableDrift {
	t := &TableDrift{CheckedTable: CheckedTable{SinkTable: table}, Audit: l.state.Audits[table.Sink]}
	if checked := l.tables[table]; checked != nil {
		t.CheckedTable = *checked
	}
	for i := range own {
		if own[i].SinkTable == table {
			t.Records = append(t.Records, own[i])
		}
	}
	for i := range shared {
		if r := &shared[i]; r.Table == "" && r.Includes(table, topic) && r.NeedsScan() && !t.Checked.After(r.Last) {
			t.Records = append(t.Records, *r)
		}
	}
	return t
}

// Includes reports whether a record for several tables applies to one.
func (r *DriftRecord) Includes(table SinkTable, topic string) bool {
	return r.Sink == table.Sink && (r.Schema == "" || r.Schema == table.Schema) && (r.Topics == "" || slices.Contains(strings.Fields(r.Topics), topic))
}

// Has reports whether a record has one of the causes.
func (t *TableDrift) Has(causes ...event.DriftCause) bool {
	return slices.ContainsFunc(t.Records, func(r DriftRecord) bool { return slices.Contains(causes, r.Cause) })
}

// HasPending is like Has, but ignores the events that repairs have dealt with as far as they can.
func (t *TableDrift) HasPending(causes ...event.DriftCause) bool {
	return slices.ContainsFunc(t.Records, func(r DriftRecord) bool { return !r.Compared && slices.Contains(causes, r.Cause) })
}

// HasSince reports whether an event with a cause was read after a time.
func (t *TableDrift) HasSince(cause event.DriftCause, since time.Time) bool {
	return slices.ContainsFunc(t.Records, func(r DriftRecord) bool { return r.Cause == cause && r.Last.After(since) })
}

// Approved reports whether an operator has approved the table's deletes.
func (t *TableDrift) Approved() bool {
	return slices.ContainsFunc(t.Records, func(r DriftRecord) bool { return r.Approved })
}

// Waiting returns the number of deletes that were withheld for approval.
func (t *TableDrift) Waiting() (keys int64) {
	for _, r := range t.Records {
		keys += r.Waiting
	}
	return keys
}
