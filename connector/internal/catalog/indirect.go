package catalog

import (
	"fmt"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// WritesIndirectly implements binlog.Options.WritesIndirectly, as far as the
// account's privileges make views, triggers and foreign keys visible.
func (k *Catalog) WritesIndirectly(schema, table string) (indirect bool, err error) {
	query := fmt.Sprintf(`SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = %[1]s AND TABLE_NAME = %[2]s AND TABLE_TYPE = 'VIEW'
		UNION ALL SELECT 1 FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = %[1]s AND EVENT_OBJECT_TABLE = %[2]s
		UNION ALL SELECT 1 FROM information_schema.KEY_COLUMN_USAGE WHERE REFERENCED_TABLE_SCHEMA = %[1]s AND REFERENCED_TABLE_NAME = %[2]s
		LIMIT 1`, source.Literal(schema), source.Literal(table))
	err = k.WithSession(func(s *source.SQLSession) error {
		r, err := s.Query(k.ctx, query)
		indirect = err == nil && r.Rows() > 0
		return err
	})
	return indirect, err
}

// Kind says whether a write to a table stays there, apart from foreign keys.
type Kind int

// The kinds.
const (
	Hidden Kind = iota // the account cannot see its triggers
	Plain              // a base table without triggers
	Triggered
	View
	Dropped
)

// KindOf returns the current kind of a table.
func (k *Catalog) KindOf(s *source.SQLSession, n tablename.Name) (Kind, error) {
	visible, err := s.SeesTriggers(k.ctx, k.sv, n)
	if err != nil {
		return Hidden, err
	}
	r, err := s.Query(k.ctx, fmt.Sprintf(`SELECT TABLE_TYPE,
		EXISTS (SELECT 1 FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = %[1]s AND EVENT_OBJECT_TABLE = %[2]s)
		FROM information_schema.TABLES WHERE TABLE_SCHEMA = %[1]s AND TABLE_NAME = %[2]s`, source.Literal(n.Schema), source.Literal(n.Table)))
	switch {
	case r.Rows() > 0 && r.Text(0, 0) == "VIEW":
		return View, nil
	case err != nil || !visible:
		return Hidden, err
	case r.Rows() == 0:
		return Dropped, nil
	case r.Number(0, 1) != 0:
		return Triggered, nil
	}
	return Plain, nil
}
