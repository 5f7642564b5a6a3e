package catalog

import (
	"fmt"

	"github.com/binlogmq/binlogmq/connector/internal/source"
)

// WritesIndirectly implements binlog.Options.WritesIndirectly, as far as the
// account's privileges make views, triggers and foreign keys visible.
func (k *Catalog) WritesIndirectly(schema, table string) (indirect bool, err error) {
	query := fmt.Sprintf(`SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = %[1]s AND TABLE_NAME = %[2]s AND TABLE_TYPE = 'VIEW'
		UNION ALL SELECT 1 FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = %[1]s AND EVENT_OBJECT_TABLE = %[2]s
		UNION ALL SELECT 1 FROM information_schema.KEY_COLUMN_USAGE WHERE REFERENCED_TABLE_SCHEMA = %[1]s AND REFERENCED_TABLE_NAME = %[2]s
		LIMIT 1`, source.Literal(schema), source.Literal(table))
	err = k.WithSession(func(s *source.Session) error {
		r, err := s.Query(k.ctx, query)
		indirect = err == nil && r.Rows() > 0
		return err
	})
	return indirect, err
}
