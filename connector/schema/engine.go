package schema

import (
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Transactional reports whether a table is known to use InnoDB at the reader's
// position, so that a rollback undoes its changes. It may query the source. It
// returns false when the engine at that position cannot be established.
func (b *Builder) Transactional(schema, table string) (bool, error) {
	v := b.opt.View
	if v == nil {
		return false, nil
	}
	n := v.srv.Fold(tablename.Name{Schema: schema, Table: table})
	if state, def := v.def(n); state == ddl.Known {
		return def.InnoDB, nil
	}
	def, err := v.resolve(n, "", func(*ddl.Table) error { return nil })
	if isTableError(err) {
		return false, nil
	}
	return err == nil && def.InnoDB, err
}
