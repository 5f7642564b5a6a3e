package schema

import (
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// completed fits a definition that was read with column-level grants to the
// columns of a TABLE_MAP.
func (b *Builder) completed(t *event.Table, def *ddl.Table, hides hiding) (*ddl.Table, error) {
	if !def.Incomplete() {
		return def, nil
	}
	forget := ", then run: binlogmq schema forget --table " + errcode.ShellWord(t.FullName())
	full := def.Completed(len(t.Columns), hides != hidesAll)
	switch {
	case b.opt.Narrowed == nil || !b.opt.Narrowed(t):
		return nil, stop(errcode.SchemaMismatch, "the table has column-level grants, but no column rule of the destination",
			"restore the rule, or grant SELECT on the whole table", nil)
	case def.KeyUnreadable():
		return nil, stop(errcode.SourcePrivilegeMissing, "the account lacks SELECT on a column of the primary key", "grant it"+forget, nil)
	case full.Incomplete():
		return nil, stop(errcode.SourcePrivilegeMissing, "column-level grants do not determine the positions of the table's columns",
			"grant SELECT on the whole table, or set binlog_row_metadata=FULL"+forget, nil)
	}
	return full, nil
}
