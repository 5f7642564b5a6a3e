// Package loading counts the tables whose existing rows a sink's broker has yet to confirm.
// Heartbeats carry that number, and consumers act on 0, so any doubt counts.
//
// A table counts in three cases:
//
//   - A snapshot of it is queued, or the sink's cursor has not passed its rows.
//   - Its first snapshot was canceled, and no later snapshot or fill has completed.
//   - A mirror must fill it, and neither the fill nor a snapshot has completed.
//
// While a snapshot is pending, the number falls with each confirmed table, but not below 1.
//
// Whether it is 0 depends only on the cursor, the snapshot log and the drift ledger, so a restart and a
// takeover give the same answer. It cannot be 0 too early at a first start: the request is saved before
// the sink gets a cursor, and a table that the ledger does not know is not filled.
package loading

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// listInterval bounds how long a table that appears without DDL, as after a GRANT, goes uncounted.
const listInterval = 5 * time.Minute

// Counter serves the heartbeats of one sink. It is not safe for concurrent use.
type Counter struct {
	Sink   *config.Sink
	Saved  *state.Destination
	Source interface {
		Tables(ctx context.Context, most int) ([]tablename.Ref, error)
	}

	tables  []tablename.Ref
	listed  time.Time
	version int64 // see state.DriftLog.TablesVersion

	read, confirmed checkpoint
}

// Count returns the number of loading tables, for a sink whose broker has confirmed everything up to a cursor.
func (c *Counter) Count(ctx context.Context, d *config.Destination, cursor *event.Cursor) (int, error) {
	if err := c.Saved.Snapshots.Load(ctx); err != nil {
		return 0, err
	}
	saved, err := bridge.ParseState(cursor.State)
	if err != nil {
		return 0, err
	}
	var born time.Time
	if saved != nil {
		born, _ = saved.Origin()
	}
	loads := c.loads(d, cursor.Last(), born)
	mirror := factory.Fills(c.Sink)
	if !mirror && len(loads.pending)+len(loads.canceled) == 0 {
		return 0, nil
	}
	if err := c.list(ctx); err != nil {
		return 0, err
	}

	published := factory.MatchTables(factory.PublishedTables(d, c.Sink), state.WithoutOutboxes(c.Sink))
	selection := factory.NewSelection(d, c.Sink, c.Saved.History)
	hasSnapshotRows := factory.FilledTables(new(config.Destination), c.Sink, true)
	fills := factory.FilledTables(d, c.Sink, false)
	wholeSink := c.Saved.Drifts.Of(drift.SinkTable{Sink: c.Sink.Name}, "")
	named := c.unlistedNames(d, loads)
	hidden := named
	if mirror { // no fill would ever end the count of a table that does not exist
		hidden = c.hiddenTables()
	}
	count := 0
	for _, t := range slices.Concat(c.tables, hidden) {
		if !published(t) || !hasSnapshotRows(t) || selection.Hold(t, nil) != nil {
			continue
		}
		lacksRows := loads.wasCanceled(t)
		known := c.Saved.Drifts.Of(drift.TableOf(c.Sink.Name, t.Name), "")
		if wholeSink.Obstacle == drift.NotComparable {
			known.Verdict = wholeSink.Verdict
		}
		if mirror && fills(t) && !known.LacksKey() {
			lacksRows = !known.IsFilled() && (lacksRows || !loads.replacesFill(t, known))
		}
		lacksRows = lacksRows && !loads.isAboutToComplete(t)
		if lacksRows || loads.isPending(t) {
			count++
		}
	}
	if count == 0 && loads.mayFindTables(slices.Concat(c.tables, named)) {
		return 1, nil
	}
	return count, nil
}

// list updates c.tables, with one query after DDL or listInterval.
func (c *Counter) list(ctx context.Context) error {
	version := c.Saved.Drifts.TablesVersion()
	if version == c.version && time.Since(c.listed) < listInterval {
		return nil
	}
	tables, err := c.Source.Tables(ctx, math.MaxInt)
	if err != nil {
		return err
	}
	c.tables = tables
	c.listed = time.Now()
	c.version = version
	return nil
}

// unlistedNames returns the captured tables that are named without wildcards, but that the source
// does not list. A snapshot waits for their grants.
func (c *Counter) unlistedNames(d *config.Destination, all *loads) []tablename.Ref {
	lists := [][]string{d.Tables, c.Sink.Tables}
	for _, l := range slices.Concat(all.pending, all.canceled) {
		lists = append(lists, l.Request.Tables)
	}
	captured := factory.MatchTables(d.Tables)
	return slices.DeleteFunc(factory.UnlistedTables(c.tables, lists...), func(t tablename.Ref) bool { return !captured(t) })
}

// hiddenTables returns those that the ledger knows, but the source hides for lack of a grant.
func (c *Counter) hiddenTables() (hidden []tablename.Ref) {
	for _, t := range c.Saved.Drifts.Tables(c.Sink.Name) {
		isListed := func(n tablename.Ref) bool { return n.Name == t.TableName() }
		denied := t.TableDenied != drift.Denial{}
		if denied && t.PreventsWork() && !slices.ContainsFunc(c.tables, isListed) {
			hidden = append(hidden, tablename.Ref{Name: t.TableName()})
		}
	}
	return hidden
}
