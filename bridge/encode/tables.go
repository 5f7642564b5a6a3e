package encode

import (
	"slices"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// tableSelection is the tables of a destination and of one of its sinks.
type tableSelection struct {
	lists      []*tablefilter.Filter // the sink receives the tables that match all of them
	exclusions transform.Exclusions
	copies     tablefilter.Copies // see codec.NoWorkTables
}

// compileTables compiles the sink's table filters.
func (o *Options) compileTables(c *compiled, fault func(string, ...any)) {
	var err error
	if c.tables, err = selectTables(o.Tables, o.Filter); err == nil && o.Successor != nil {
		c.successorTables, err = selectTables(o.Successor.Tables, o.Successor.Filter)
	}
	if err != nil {
		fault("tables: %w", err)
	}
}

// selectTables compiles a destination's tables and a subscription's filter.
func selectTables(tables []string, filter string) (tableSelection, error) {
	own := tablefilter.SplitFilter(filter)
	s := tableSelection{exclusions: transform.NewExclusions(tables, own)}
	for _, patterns := range [][]string{tables, own} {
		f, err := tablefilter.New(patterns)
		if err != nil {
			return s, err
		}
		s.lists = append(s.lists, f)
	}
	s.copies = tablefilter.NewCopies(own, tables)
	return s, nil
}

// takes reports whether the patterns select a table.
func (s tableSelection) takes(name tablename.Ref) bool {
	return !slices.ContainsFunc(s.lists, func(f *tablefilter.Filter) bool { return !f.MatchRef(name) })
}

// publishes reports whether the patterns select a table, and its lineage does not hold it back.
func (s tableSelection) publishes(t *event.Table, rules *transform.Program) bool {
	return s.takes(t.Ref()) && rules.Hold(t, s.exclusions) == nil
}

// takes reports whether the sink's patterns select a table.
func (c *compiled) takes(name tablename.Ref) bool {
	return c.tables.takes(name)
}

// successorPublishes reports whether a replay's newer settings publish a table.
func (c *compiled) successorPublishes(t *event.Table) bool {
	return c.successor != nil && c.successorTables.publishes(t, c.successor)
}

// concerns reports whether a statement may be about tables that the sink takes.
func (c *compiled) concerns(s *event.Statement) bool {
	return s.Concerns(func(schema, table string) bool {
		return c.takes(tablename.Ref{Schema: schema, Table: table, Caseless: s.Caseless})
	}, func(schema string) bool {
		return !slices.ContainsFunc(c.tables.lists, func(f *tablefilter.Filter) bool { return !f.For(s.Caseless).MatchSchema(schema) })
	})
}
