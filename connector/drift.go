package connector

import (
	"encoding/json"
	"reflect"
	"slices"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/toolcopy"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

func (c *Connector) recordDrift(d event.Drift) {
	if c.opt.Drift != nil {
		c.opt.Drift.Record(d)
	}
}

// observeStatement records the drift that a DDL statement causes.
func (defs *definitions) observeStatement(e *event.Event, history *schema.History, view *schema.View) {
	if defs.opt.Drift == nil || e.Stmt.NoEffect {
		return
	}
	s := e.Stmt
	tables := defs.opt.Tables.For(s.Caseless)
	for _, d := range defs.foreignKeys.Changed(s, tables.MatchSchema) {
		defs.opt.Drift.Record(d)
	}
	for _, t := range defs.foreignKeys.Obscured(s, e.Raw) {
		if canDrift(tables, t.Schema, t.Table) {
			defs.opt.Drift.Record(event.Drift{Schema: t.Schema, Table: t.Table, Caseless: s.Caseless, Cause: event.DriftAlter, Detail: "a change of foreign keys"})
		}
	}
	for _, d := range statementDrift(s, tables) {
		switch {
		case d.Cause == event.DriftRename:
			d.Refreshed = view.Refreshed(ddl.Name{Schema: d.Schema, Table: d.Table})
		case d.Cause != event.DriftDrop, d.RepairOnly && d.Table != "": // a replaced table has a current definition
		case d.Table != "":
			d.Definition = formerDefinition(history, ddl.Name{Schema: d.Schema, Table: d.Table})
		default:
			d.Tables = tableDrops(history, d, tables)
		}
		defs.opt.Drift.Record(d)
	}
}

// formerDefinition returns event.Drift.Definition for a dropped table.
func formerDefinition(history *schema.History, name ddl.Name) string {
	former := history.Former(name)
	if former == nil {
		return ""
	}
	text, _ := json.Marshal(former) // plain data
	return string(text)
}

// tableDrops returns event.Drift.Tables for a dropped database.
func tableDrops(history *schema.History, database event.Drift, captured *tablefilter.Filter) (all []event.Drift) {
	names := history.FormerTables(database.Schema)
	if names != nil {
		all = []event.Drift{} // the list is complete, even if it is empty
	}
	for _, name := range names {
		if !canDrift(captured, name.Schema, name.Table) {
			continue
		}
		table := database
		if table.Table, table.Definition = name.Table, formerDefinition(history, name); table.Definition == "" {
			return nil
		}
		all = append(all, table)
	}
	return all
}

// canDrift reports whether a table, or for "" a database, is captured and is not the
// working copy of an online schema change.
func canDrift(captured *tablefilter.Filter, schema, table string) bool {
	if table == "" {
		return captured.MatchSchema(schema)
	}
	return captured.Match(schema, table) && toolcopy.Originals(table) == nil
}

// statementDrift returns an event for each table whose rows or keys a statement may have changed.
func statementDrift(s *event.Statement, captured *tablefilter.Filter) (all []event.Drift) {
	add := func(schema, table string, cause event.DriftCause, detail string) {
		if canDrift(captured, schema, table) {
			all = append(all, event.Drift{Schema: schema, Table: table, Caseless: s.Caseless, Cause: cause, Detail: detail})
		}
	}
	for _, n := range s.Repaired {
		add(n.Schema, n.Name, event.DriftAlter, "REPAIR TABLE")
	}
	for _, t := range s.Defined { // these include all tables that an unreadable statement mentions
		if !s.Whole && t.After == nil {
			add(t.Schema, t.Name, event.DriftAlter, "a statement that could not be read")
		}
	}
	for _, c := range s.Changes {
		switch {
		case c.Replaces && c.Object != event.ObjectTemporary && canDrift(captured, c.Schema, c.Name):
			add(c.Schema, c.Name, event.DriftDrop, "CREATE OR REPLACE")
			all[len(all)-1].RepairOnly = true
		case c.Object == event.ObjectDatabase && c.Action == event.ActionDrop:
			add(c.Schema, "", event.DriftDrop, "DROP DATABASE")
		case c.Object != event.ObjectTable:
		case c.Action == event.ActionTruncate:
			add(c.Schema, c.Name, event.DriftTruncate, "TRUNCATE TABLE")
		case c.Action == event.ActionDrop:
			add(c.Schema, c.Name, event.DriftDrop, "DROP TABLE")
		case c.Action == event.ActionRename && slices.Contains(toolcopy.Originals(c.Old.Name), c.Name):
			add(c.Schema, c.Name, event.DriftAlter, "an online schema change")
		case c.Action == event.ActionRename && c.Old != event.Name{Schema: c.Schema, Name: c.Name}:
			if add(c.Schema, c.Name, event.DriftRename, "renamed from "+c.Old.Schema+"."+c.Old.Name); canDrift(captured, c.Schema, c.Name) {
				all[len(all)-1].From = c.Old
			}
			replaced := slices.ContainsFunc(s.Changes, func(other event.Change) bool {
				return other.Action == event.ActionRename && other.Schema == c.Old.Schema && other.Name == c.Old.Name
			})
			if !replaced && !slices.Contains(toolcopy.Originals(c.Name), c.Old.Name) {
				add(c.Old.Schema, c.Old.Name, event.DriftDrop, "renamed to "+c.Schema+"."+c.Name)
			}
		case c.Purged:
			add(c.Schema, c.Name, event.DriftPartitionDrop, "a partition was dropped or truncated")
		case c.Moved:
			add(c.Schema, c.Name, event.DriftExchange, "a partition or tablespace was moved")
			if canDrift(captured, c.Schema, c.Name) {
				all[len(all)-1].Swapped = exchangesPartition(s)
			}
		case c.Action == event.ActionAlter && !keepsRows(s, &c):
			add(c.Schema, c.Name, event.DriftAlter, "ALTER TABLE")
			if canDrift(captured, c.Schema, c.Name) {
				all[len(all)-1].Columns = addedColumns(s, &c)
			}
		}
	}
	return all
}

// exchangesPartition reports whether two tables swap rows. An import or a conversion alters only one.
func exchangesPartition(s *event.Statement) bool {
	tables := 0
	for _, c := range s.Changes {
		if c.Moved && c.Action == event.ActionAlter {
			tables++
		}
	}
	return tables == 2
}

// keepsRows reports whether altering a table is known to leave its rows and their keys alone.
func keepsRows(s *event.Statement, c *event.Change) bool {
	if !s.Whole || c.Impact == event.ImpactUnknown {
		return false
	}
	before, after := s.Definition(c.Schema, c.Name)
	return c.Impact == event.ImpactNone || before.SameRows(after)
}

// addedColumns returns event.Drift.Columns for an altered table.
func addedColumns(s *event.Statement, c *event.Change) (added []string) {
	before, after := s.Definition(c.Schema, c.Name)
	if !s.Whole || before == nil || after == nil || !slices.Equal(before.PrimaryKey(), after.PrimaryKey()) {
		return nil
	}
	if before.UniqueKeyUnknown || after.UniqueKeyUnknown || !slices.Equal(before.UniqueKey, after.UniqueKey) {
		return nil
	}
	remaining := before.Columns
	for _, column := range after.Columns {
		if len(remaining) > 0 && reflect.DeepEqual(column, remaining[0]) {
			remaining = remaining[1:]
		} else {
			added = append(added, column.Name)
		}
	}
	if len(remaining) > 0 {
		return nil
	}
	return added
}
