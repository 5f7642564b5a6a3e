package connector

import (
	"context"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Missing returns the patterns that match no visible table, whether it is captured or not. The
// value is false for a name that may exist nevertheless, because the server does not deny that.
func (c *Connector) Missing(ctx context.Context, patterns []string) (absent map[string]bool, err error) {
	filter, err := tablefilter.New(patterns)
	if err != nil {
		return nil, err
	}
	s, sv, err := c.connectToCatalog(ctx)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	all, err := s.TableNames(ctx)
	if err != nil {
		return nil, err
	}
	absent = map[string]bool{}
	for _, pattern := range filter.For(sv.Caseless()).Unmet(all) {
		schema, table := tablefilter.Spelled(pattern)
		if schema == "" || table == "" {
			absent[pattern] = true
			continue
		}
		_, err := s.Query(ctx, "SELECT 1 FROM "+tablename.Name{Schema: schema, Table: table}.Quoted()+" LIMIT 0")
		code := source.ErrorCode(err)
		if err != nil && code == 0 {
			return nil, err
		}
		absent[pattern] = code == mysql.ER_NO_SUCH_TABLE || code == mysql.ER_BAD_DB_ERROR
	}
	return absent, nil
}
