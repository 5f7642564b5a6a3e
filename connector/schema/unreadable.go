package schema

import (
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// completed fits a definition that was read with column-level grants to the
// columns of a TABLE_MAP.
func (b *Builder) completed(t *event.Table, def *ddl.Table, hides hiding) (*ddl.Table, error) {
	if !def.Incomplete() {
		return def, nil
	}
	forget := ", then run: " + forgetCommand(tablename.Name{Schema: t.Schema, Table: t.Name})
	full := def.Completed(len(t.Columns), hides != hidesAll)
	switch {
	case b.opt.Narrowed == nil || !b.opt.Narrowed(t):
		return nil, stop(errcode.SchemaMismatch, "the table has column-level grants, but no column rule of the pipeline",
			"restore the rule, or grant SELECT on the whole table", nil)
	case def.KeyUnreadable():
		return nil, stop(errcode.SourcePrivilegeMissing, "the account lacks SELECT on a column of the primary key", "grant it"+forget, nil)
	case full.Incomplete():
		return nil, stop(errcode.SourcePrivilegeMissing, "column-level grants do not determine the positions of the table's columns",
			"grant SELECT on the whole table, or set binlog_row_metadata=FULL"+forget, nil)
	}
	return full, nil
}

// forgetCommand returns the command that deletes a table's saved definition.
func forgetCommand(n tablename.Name) string {
	return "binlogmq schema forget --tables " + errcode.ShellWord(tablefilter.JoinList(tablefilter.Literal(n)))
}
