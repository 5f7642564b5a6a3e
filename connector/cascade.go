package connector

import (
	"cmp"
	"context"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/cascade"
	"github.com/binlogmq/binlogmq/connector/internal/catalog"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// cascades returns binlog.Options.Cascades, which may be nil.
func (defs *definitions) cascades(ctx context.Context, look *schemaSource) func(schema, table string) (*binlog.Cascades, error) {
	if defs.opt.Drift == nil {
		return nil
	}
	src := cascade.Source{Server: look.sv, Catalog: look.cat, Captured: defs.opt.tables(look.sv).MatchName, Denied: defs.warnAboutDenial(ctx), Failed: defs.warnAboutLookup}
	return func(schema, table string) (*binlog.Cascades, error) {
		return defs.foreignKeys.Of(src, tablename.Name{Schema: schema, Table: table})
	}
}

// warnAboutDenial returns cascade.Source.Denied.
func (defs *definitions) warnAboutDenial(ctx context.Context) func(*source.SQLSession, cascade.Denial) {
	return func(s *source.SQLSession, d cascade.Denial) {
		defs.diag.LearnAccount(ctx, s)
		message := "cannot read a parent table, so cascades through it go unnoticed"
		if d.Readable {
			message = "column grants hide a table's foreign keys, so cascades into it go unnoticed"
		}
		logonce.Warn(defs.log, message, "table", d.Table.String(),
			"hint", d.Grant(defs.diag.AccountName())+"; then restart binlogmq, unless a sink has auto_repair")
	}
}

// warnAboutLookup is cascade.Source.Failed.
func (defs *definitions) warnAboutLookup(table tablename.Name, err error) {
	defs.log.Warn("cannot read foreign keys, so cascades may go unnoticed; retrying", "table", cmp.Or(table, tablename.Name{Schema: "*", Table: "*"}).String(), "error", err,
		"hint", "sinks with auto_repair compare the affected tables; for other sinks, run `binlogmq verify` afterwards")
}

// logsCascades reports whether the binlog has the rows of all cascades. That of a replica has
// them only if its primary's does.
func logsCascades(ctx context.Context, s *source.SQLSession, sv *source.Server) (bool, error) {
	if !catalog.LogsCascades(sv) {
		return false, nil
	}
	replication, err := s.Replication(ctx, sv)
	return err == nil && len(replication.Channels) == 0, err
}

// reach returns binlog.Options.Reach.
func (defs *definitions) reach(look *schemaSource) func(binlog.Write) (binlog.Reach, error) {
	src := cascade.Source{Server: look.sv, Catalog: look.cat, Captured: defs.opt.tables(look.sv).MatchName}
	return func(w binlog.Write) (binlog.Reach, error) { return cascade.Reach(src, defs.diag.AccountName(), w) }
}

// UnloggedCascades returns the foreign keys whose actions may be missing from the binlog.
func (c *Connector) UnloggedCascades(ctx context.Context) (*foreignkey.Graph, error) {
	s, sv, err := c.connectToCatalog(ctx)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	return c.defs.UnloggedCascades(ctx, s, sv, func(*source.SQLSession, cascade.Denial) {})
}

func (defs *definitions) UnloggedCascades(ctx context.Context, s *source.SQLSession, sv *source.Server, denied func(*source.SQLSession, cascade.Denial)) (*foreignkey.Graph, error) {
	if logged, err := logsCascades(ctx, s, sv); logged || err != nil {
		return foreignkey.NewGraph(nil), err
	}
	cat := defs.Catalog(ctx, s.Address, sv)
	defer cat.Close()
	return cascade.Read(cascade.Source{Server: sv, Catalog: cat, Captured: defs.opt.tables(sv).MatchName, Denied: denied}, s)
}
