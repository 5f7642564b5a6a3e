package connector

import (
	"encoding/json"
	"reflect"
	"slices"

	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/toolcopy"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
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
		if canDrift(tables, t) {
			defs.opt.Drift.Record(event.NewDrift(t.WithCaseless(s.Caseless), event.DriftAlter, "a change of foreign keys"))
		}
	}
	for _, d := range statementDrift(s, tables) {
		switch {
		case d.Cause == event.DriftRename:
			d.Refreshed = view.Refreshed(d.Ref().Name)
		case d.Cause != event.DriftDrop, d.RepairOnly && d.Table != "": // a replaced table has a current definition
		case d.Table != "":
			d.Definition = formerDefinition(history, d.Ref().Name)
		default:
			d.Tables = tableDrops(history, d, tables)
		}
		defs.opt.Drift.Record(d)
	}
}

// formerDefinition returns event.Drift.Definition for a dropped table.
func formerDefinition(history *schema.History, name tablename.Name) string {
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
		if !canDrift(captured, name) {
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
func canDrift(captured *tablefilter.Filter, name tablename.Name) bool {
	if name.Table == "" {
		return captured.MatchSchema(name.Schema)
	}
	return captured.MatchName(name) && toolcopy.Originals(name.Table) == nil
}

// statementDrift returns an event for each table whose rows or keys a statement may have changed.
func statementDrift(s *event.Statement, captured *tablefilter.Filter) (all []event.Drift) {
	add := func(name tablename.Name, cause event.DriftCause, detail string) {
		if canDrift(captured, name) {
			all = append(all, event.NewDrift(name.WithCaseless(s.Caseless), cause, detail))
		}
	}
	for _, n := range s.Repaired {
		add(n, event.DriftAlter, "REPAIR TABLE")
	}
	for _, t := range s.Defined { // these include all tables that an unreadable statement mentions
		if !s.Whole && t.After == nil {
			add(t.Name, event.DriftAlter, "a statement that could not be read")
		}
	}
	for _, c := range s.Changes {
		name := c.Target()
		switch {
		case c.Replaces && c.Object != event.ObjectTemporary && canDrift(captured, name):
			add(name, event.DriftDrop, "CREATE OR REPLACE")
			all[len(all)-1].RepairOnly = true
		case c.Object == event.ObjectDatabase && c.Action == event.ActionDrop:
			add(tablename.Name{Schema: c.Schema}, event.DriftDrop, "DROP DATABASE")
		case c.Object != event.ObjectTable:
		case c.Action == event.ActionTruncate:
			add(name, event.DriftTruncate, "TRUNCATE TABLE")
		case c.Action == event.ActionDrop:
			add(name, event.DriftDrop, "DROP TABLE")
		case c.Action == event.ActionRename && slices.Contains(toolcopy.Originals(c.Old.Table), c.Name):
			add(name, event.DriftAlter, "an online schema change")
		case c.Action == event.ActionRename && c.Old != name:
			add(name, event.DriftRename, "renamed from "+c.Old.String())
			if canDrift(captured, name) {
				all[len(all)-1].From = c.Old
			}
			replaced := slices.ContainsFunc(s.Changes, func(other event.Change) bool {
				return other.Action == event.ActionRename && other.Target() == c.Old
			})
			if !replaced && !slices.Contains(toolcopy.Originals(c.Name), c.Old.Table) {
				add(c.Old, event.DriftDrop, "renamed to "+name.String())
			}
		case c.Purged:
			add(name, event.DriftPartitionDrop, "a partition was dropped or truncated")
		case c.Moved:
			add(name, event.DriftExchange, "a partition or tablespace was moved")
			if canDrift(captured, name) {
				all[len(all)-1].Swapped = exchangesPartition(s)
			}
		case c.Action == event.ActionAlter && !keepsRows(s, &c):
			add(name, event.DriftAlter, "ALTER TABLE")
			if canDrift(captured, name) {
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
	before, after := s.Definition(c.Target())
	return c.Impact == event.ImpactNone || before.SameRows(after)
}

// addedColumns returns event.Drift.Columns for an altered table.
func addedColumns(s *event.Statement, c *event.Change) (added []string) {
	before, after := s.Definition(c.Target())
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
