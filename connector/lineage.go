package connector

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// tableNamed returns a current table that has only its name and lineage. The
// history must be loaded.
func (defs *definitions) tableNamed(sv *source.Server, n tablename.Name) *event.Table {
	t := sv.Table(n)
	t.Lineage = defs.opt.History.Lineage(sv.Dialect().Fold(n))
	return t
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
	lineage := c.view.Lineage(t.TableName())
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
