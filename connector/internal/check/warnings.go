package check

import (
	"context"
	"errors"
	"strings"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// WarnAboutTables logs likely mistakes in table patterns and grants. It uses
// its own session, because old servers list tables slowly.
func (c *Checker) WarnAboutTables(ctx context.Context, addr string, sv *source.Server) {
	s, err := c.Dialer.Same(ctx, addr, sv)
	if err == nil {
		defer s.Close()
		s.Timeout = source.CatalogTimeout
		k := &inspection{Checker: c, addr: addr, s: s, sv: sv}
		err = errors.Join(k.missingSelect(ctx), k.nothingCaptured(ctx))
	}
	if err != nil {
		c.Log.Debug("could not check table patterns", "error", err)
	}
}

// missingSelect covers the one case in which a missing grant changes values
// without stopping the reader: MariaDB logs UUID and INET columns as binary.
func (k *inspection) missingSelect(ctx context.Context) error {
	if !k.sv.MariaDB || k.sv.Vars["binlog_row_metadata"] != "FULL" {
		return nil
	}
	privileges, err := k.s.Privileges(ctx, k.sv)
	if err != nil {
		return err
	}
	tables := k.captured(k.sv)
	if grants := privileges.MissingGrants(tables, tables, k.Diag.AccountName()); len(grants) > 0 {
		logonce.Warn(k.Log, "account lacks SELECT on captured tables", "user", k.User,
			"hint", "their UUID, INET4 and INET6 columns are published as raw bytes; run on the source: "+firstGrants(grants))
	}
	return nil
}

// nothingCaptured distinguishes wrong patterns from an idle source.
func (k *inspection) nothingCaptured(ctx context.Context) error {
	tables := k.captured(k.sv)
	captures, sees, err := k.captures(ctx, tables)
	if err == nil && !captures && sees && !k.s.OnlyEmptyDatabases(ctx, k.sv, tables.Patterns()...) {
		logonce.Warn(k.Log, "no existing table is captured", "tables", strings.Join(tables.Patterns(), ", "), "user", k.User,
			"hint", "run `binlogmq check` to see which patterns match nothing")
	}
	return err
}

// mostViews bounds the queries that distinguish tables from views. With this
// many matching names in a database, one is assumed to be a table.
const mostViews = 100

// captures reports whether an existing table is captured and whether the
// account sees any user table. It lists only names, one database at a time, so
// that old servers need not open every table.
func (k *inspection) captures(ctx context.Context, tables *tablefilter.Filter) (captures, sees bool, err error) {
	r, err := k.s.Query(ctx, "SELECT SCHEMA_NAME FROM information_schema.SCHEMATA")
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
		if err := k.s.Each(ctx, list+source.Literal(schema), func(name string) bool {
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
			r, err := k.s.Query(ctx, "SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA="+source.Literal(schema)+" AND TABLE_NAME="+source.Literal(name)+" AND TABLE_TYPE IN ('BASE TABLE','SYSTEM VERSIONED')")
			if err != nil || r.Rows() > 0 {
				return err == nil, sees, err
			}
		}
	}
	for i := 0; i < r.Rows() && !sees; i++ {
		if schema := r.Text(i, 0); !tables.MatchSchema(schema) && !tablefilter.IsSystem(schema) {
			found, err := k.s.Query(ctx, list+source.Literal(schema)+" LIMIT 1")
			if err != nil {
				return false, false, err
			}
			sees = found.Rows() > 0
		}
	}
	return false, sees, nil
}
