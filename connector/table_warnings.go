package connector

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/internal/tablefilter"
)

// warnAboutTables logs likely mistakes in table patterns and grants. It uses
// its own session, because old servers list tables slowly.
func (c *Connector) warnAboutTables(ctx context.Context, addr string, sv *source.Server) {
	s, err := c.dial(ctx, addr)
	if err == nil {
		defer s.Close()
		s.Timeout = source.CatalogTimeout
		err = errors.Join(c.warnUnmatchedExclusions(ctx, s, sv), c.warnMissingSelect(ctx, s, sv), c.warnNothingCaptured(ctx, s, sv))
	}
	if err != nil {
		c.log.Debug("could not check table patterns", "error", err)
	}
}

// warnUnmatchedExclusions catches mistyped exclusions, which would publish the
// table that they were meant to hide.
func (c *Connector) warnUnmatchedExclusions(ctx context.Context, s *source.Session, sv *source.Server) error {
	filter := c.tables(sv)
	if !slices.ContainsFunc(filter.Patterns(), isExclusion) {
		return nil
	}
	databases, err := s.Query(ctx, "SHOW DATABASES")
	unmatched := filter.Unmet(func(yield func(string, string) bool) {
		for i, more := 0, true; i < databases.Rows() && more && err == nil; i++ {
			database := databases.Text(i, 0)
			err = s.Each(ctx, "SELECT TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA="+source.Literal(database), func(table string) bool {
				more = yield(database, table)
				return more
			})
		}
	})
	if err != nil {
		return err
	}
	for _, pattern := range unmatched {
		if isExclusion(pattern) {
			c.log.Warn("table exclusion matches no table", "pattern", pattern, "hint", patternHint)
		}
	}
	return nil
}

// warnMissingSelect covers the one case in which a missing grant changes values
// without stopping the reader: MariaDB logs UUID and INET columns as binary.
func (c *Connector) warnMissingSelect(ctx context.Context, s *source.Session, sv *source.Server) error {
	if !sv.MariaDB || sv.Vars["binlog_row_metadata"] != "FULL" {
		return nil
	}
	privileges, err := s.Privileges(ctx, sv)
	if err != nil {
		return err
	}
	tables := c.tables(sv)
	if grants := privileges.MissingGrants(tables, tables, c.accountName()); len(grants) > 0 {
		c.log.Warn("account lacks SELECT on captured tables", "user", c.opt.User,
			"hint", "their UUID, INET4 and INET6 columns are published as raw bytes; run on the source: "+firstGrants(grants))
	}
	return nil
}

// warnNothingCaptured distinguishes wrong patterns from an idle source.
func (c *Connector) warnNothingCaptured(ctx context.Context, s *source.Session, sv *source.Server) error {
	tables := c.tables(sv)
	captures, sees, err := c.captures(ctx, s, tables)
	if err == nil && !captures && sees {
		c.log.Warn("no existing table is captured", "tables", strings.Join(tables.Patterns(), ", "), "user", c.opt.User,
			"hint", "run binlogmq check to see which patterns match nothing")
	}
	return err
}

// mostViews bounds the queries that distinguish tables from views. With this
// many matching names in a database, one is assumed to be a table.
const mostViews = 100

// captures reports whether an existing table is captured and whether the
// account sees any user table. It lists only names, one database at a time, so
// that old servers need not open every table.
func (c *Connector) captures(ctx context.Context, s *source.Session, tables *tablefilter.Filter) (captures, sees bool, err error) {
	r, err := s.Query(ctx, "SELECT SCHEMA_NAME FROM information_schema.SCHEMATA")
	if err != nil {
		return false, false, err
	}
	const list = "SELECT TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA="
	for i := range r.Rows() {
		schema := r.Text(i, 0)
		if !tables.MatchSchema(schema) {
			continue
		}
		var names []string
		if err := s.Each(ctx, list+source.Literal(schema), func(name string) bool {
			sees = sees || !tablefilter.IsSystem(schema)
			if tables.Match(schema, name) {
				names = append(names, name)
			}
			return len(names) < mostViews
		}); err != nil {
			return false, sees, err
		}
		if len(names) == mostViews {
			return true, sees, nil
		}
		for _, name := range names {
			r, err := s.Query(ctx, "SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA="+source.Literal(schema)+" AND TABLE_NAME="+source.Literal(name)+" AND TABLE_TYPE IN ('BASE TABLE','SYSTEM VERSIONED')")
			if err != nil || r.Rows() > 0 {
				return err == nil, sees, err
			}
		}
	}
	for i := 0; i < r.Rows() && !sees; i++ {
		if schema := r.Text(i, 0); !tables.MatchSchema(schema) && !tablefilter.IsSystem(schema) {
			found, err := s.Query(ctx, list+source.Literal(schema)+" LIMIT 1")
			if err != nil {
				return false, false, err
			}
			sees = found.Rows() > 0
		}
	}
	return false, sees, nil
}
