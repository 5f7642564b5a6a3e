package connector

import (
	"context"
	"log/slog"

	"github.com/binlogmq/binlogmq/connector/internal/cascade"
	"github.com/binlogmq/binlogmq/connector/internal/catalog"
	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/dial"
	"github.com/binlogmq/binlogmq/connector/internal/position"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// definitions reads the current definitions and foreign keys of captured tables. It is safe
// for concurrent use.
type definitions struct {
	opt       *Options
	dialer    *dial.Dialer
	positions *position.Inspector
	diag      *diagnose.Diagnoser
	log       *slog.Logger

	enumWarnings catalog.Warnings // about ambiguous ENUM or SET values
	foreignKeys  cascade.Graph
}

// Catalog returns the catalog of the server at addr. It connects on demand.
func (defs *definitions) Catalog(ctx context.Context, addr string, sv *source.Server) *catalog.Catalog {
	o := catalog.Options{
		Server: sv, Address: addr, Captured: defs.opt.tables(sv), Logger: defs.log,
		Dial: func(ctx context.Context) (*source.SQLSession, error) { return defs.dialer.Same(ctx, addr, sv) },
		End: func(ctx context.Context, s *source.SQLSession) (event.Position, error) {
			return defs.positions.On(s, sv).ExactEnd(ctx)
		},
		Narrowed: func(n tablename.Name) bool { return defs.narrows(sv.Table(n)) }, OnGenerated: defs.opt.History.ShowGenerated,
	}
	if sv.Vars["binlog_row_metadata"] != "FULL" || defs.opt.takesSnapshots() { // otherwise the binlog has the values
		o.Warned = &defs.enumWarnings
	}
	return catalog.New(ctx, o)
}
