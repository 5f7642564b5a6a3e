package connector

import (
	"context"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
)

// tableNamed returns a current table that has only its name and lineage. The
// history must be loaded.
func (defs *definitions) tableNamed(sv *source.Server, n ddl.Name) *event.Table {
	t := sv.Table(n)
	t.Lineage = defs.opt.History.Lineage(sv.Dialect().Fold(n))
	return t
}

// traceLaterNames implements Options.LaterNames.
func (n *schemaSource) traceLaterNames(v *schema.View) error {
	var end event.Position
	err := n.cat.WithSession(func(s *source.Session) (err error) {
		end, err = n.r.c.positions.On(s, n.sv).End(n.ctx)
		return err
	})
	if err != nil {
		return err
	}
	if n.r.hideGTIDs {
		end.GTIDs = event.GTIDSet{}
	}
	return v.TraceLaterNames(end)
}

// TraceLineage adds the renames and copies between a cursor and the end of the binlog
// to the history in memory. It serves commands that look at current tables, and is
// safe while another process reads.
func (c *Connector) TraceLineage(ctx context.Context, from event.Position) error {
	if !c.opt.LaterNames || from.File == "" && from.GTIDs.IsEmpty() {
		return nil
	}
	if err := c.opt.History.Load(ctx); err != nil {
		return err
	}
	s, sv, err := c.servers.ConnectFor(ctx, from)
	if err != nil {
		return err
	}
	defer s.Close()
	if from.GTIDs.IsEmpty() && !sv.WasNamed(from.ServerUUID) {
		return fmt.Errorf("the cursor is from server %s, but the source is now %s", from.ServerUUID, sv.UUID)
	}
	charsets, err := s.Charsets(ctx, sv)
	if err != nil {
		return err
	}
	cat := c.defs.Catalog(ctx, s.Address, sv)
	defer cat.Close()
	r := &reader{c: c, id: c.dumps.Identity(dump.CheckSlot), history: c.opt.History, last: from, hideGTIDs: from.GTIDs.IsEmpty()}
	n := &schemaSource{ctx: ctx, r: r, cat: cat, sv: sv, addr: s.Address, charsets: charsets}
	return n.traceLaterNames(r.history.View(from, schema.ViewOptions{Source: n, Server: sv.Dialect(), Scope: n.scope, Charsets: charsets, Logger: c.log}))
}

// maxChunkTables bounds a chunkTables (I9).
const maxChunkTables = 64

// chunkTables gives the tables of snapshot chunks the lineage at their position
// in the stream. Chunks are saved without it.
type chunkTables struct {
	view   *schema.View
	tables map[*event.Table]*event.Table
}

func (c *chunkTables) withLineage(t *event.Table) (*event.Table, error) {
	lineage := c.view.Lineage(ddl.Name{Schema: t.Schema, Table: t.Name})
	if known := c.tables[t]; known != nil && known.Lineage == lineage {
		return known, nil
	}
	if c.tables == nil || len(c.tables) >= maxChunkTables {
		c.tables = map[*event.Table]*event.Table{}
	}
	copied := *t
	copied.Columns, copied.Lineage = slices.Clone(t.Columns), lineage
	c.tables[t] = &copied
	return &copied, copied.Compile()
}

// trackLineage prepares an event that nobody has seen yet.
func (r *reader) trackLineage(ctx context.Context, e *event.Event) (err error) {
	switch kept := r.c.opt.History; {
	case e.Kind == event.Rows && e.Table != nil && e.Snapshot() != nil:
		e.Table, err = r.chunkTables.withLineage(e.Table)
	case e.Kind == event.DDL && kept != r.history && kept.Unsaved(): // schema: log saves nothing else
		if err = kept.Save(ctx, event.Position{}); err != nil {
			err = &stateError{r.c.diag.StopOf(err)}
		}
	}
	return err
}
