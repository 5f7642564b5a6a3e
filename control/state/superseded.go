package state

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
)

// reasonSkipping is the stored reason of a request made by RepeatSuperseded.
const reasonSkipping = "skip_unchanged"

// RepeatSuperseded prepares a sink with skip_unchanged to publish. Before that setting
// was on, snapshots left updated rows to the stream. Those whose updates the sink has
// not published yet are queued again for it. A second call queues nothing more.
func (d *Destination) RepeatSuperseded(ctx context.Context, id meta.Identity) error {
	record, err := d.Store.Load(ctx, id)
	if errors.Is(err, meta.ErrNotFound) {
		return nil
	}
	if err = errors.Join(err, d.Snapshots.Load(ctx)); err != nil {
		return err
	}
	for _, old := range supersededAfter(d.Snapshots.Status(), id.Client, record.Cursor.Last()) {
		r := d.automaticRequest(reasonSkipping, []string{id.Client})
		r.ID = fmt.Sprintf("%s-%s-%d", old.Request.ID, id.Client, old.Superseded)
		if repair := old.Request.Repair; repair != nil { // its keys are not kept
			r.Tables = []string{tablefilter.Literal(tablename.Name(repair.Table))}
		} else {
			r.Tables, r.Where = old.Request.Tables, old.Request.Where
		}
		if err := d.Snapshots.Order(ctx, r); err != nil {
			return err
		}
		d.Log.Warn("repeating a snapshot, because skip_unchanged was turned on before the sink finished it",
			"destination", d.Config.Name, "client", id.Client, "id", r.ID)
	}
	return nil
}

// supersededAfter returns a client's requests that rely on updates after an ordinal.
func supersededAfter(status snapshot.Status, client string, ordinal int64) []snapshot.Ended {
	all := slices.Clone(status.Ended)
	for _, r := range status.Queue {
		if progress := status.ProgressOf(r.ID); progress != nil {
			all = append(all, snapshot.Ended{Request: r, Superseded: progress.Superseded})
		}
	}
	return slices.DeleteFunc(all, func(e snapshot.Ended) bool {
		return e.Cancelled || e.Superseded <= ordinal || !covers(e.Request.Clients, []string{client})
	})
}
