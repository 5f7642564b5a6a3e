package connector

import (
	"context"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// SQLMode returns the sql_mode in which the source reads snapshot conditions, or "" if
// the source cannot answer.
func (c *Connector) SQLMode(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, tableread.MinTimeout)
	defer cancel()
	s, _, err := c.servers.Connect(ctx)
	if err != nil {
		return ""
	}
	defer s.Close()
	return s.SQLMode
}

// CheckCondition returns an error if the source rejects a snapshot condition
// for table ("schema.table") because of an unknown column or invalid syntax.
// It returns nil if the source cannot answer, so that requests can be queued
// during an outage. The condition runs as SQL and must be trusted.
func (c *Connector) CheckCondition(ctx context.Context, table, condition string) error {
	ctx, cancel := context.WithTimeout(ctx, tableread.MinTimeout)
	defer cancel()
	s, _, err := c.servers.Connect(ctx)
	if err != nil {
		return nil
	}
	defer s.Close()
	if _, err := s.Query(ctx, "SET SESSION "+tableread.Defaults(s.TimeZone, s.SQLMode)); err != nil {
		return nil
	}
	database, name, _ := strings.Cut(table, ".")
	_, err = s.QueryLocking(ctx, "SELECT 1 FROM "+tablename.Name{Schema: database, Table: name}.Quoted()+" WHERE ("+condition+"\n) LIMIT 0")
	switch source.ErrorCode(err) {
	case mysql.ER_BAD_FIELD_ERROR, mysql.ER_PARSE_ERROR, mysql.ER_WRONG_PARAMCOUNT_TO_NATIVE_FCT, mysql.ER_OPERAND_COLUMNS,
		mysql.ER_NO_DB_ERROR: // a function that this version lacks
		return errcode.SnapshotRequestRejected.Errorf("the source rejected the condition for %s: %w", table, err).WithFix("correct the condition")
	}
	return nil
}

// CheckTables returns an error if a pattern without wildcards names a table that the source does
// not have. Like CheckCondition, it returns nil if the source cannot answer.
func (c *Connector) CheckTables(ctx context.Context, patterns []string) error {
	named := slices.DeleteFunc(slices.Clone(patterns), func(p string) bool { return !tablefilter.IsName(p) })
	if len(named) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, tableread.MinTimeout)
	defer cancel()
	reader := c.tableReader()
	defer reader.Close()
	missing, _ := reader.Missing(ctx, named)
	if len(missing) == 0 {
		return nil
	}
	return errcode.Errorf("no such table on the source: %s", diagnose.Names(missing)).WithFix("check the spelling and the letter case")
}
