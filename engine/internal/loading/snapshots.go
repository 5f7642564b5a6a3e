package loading

import (
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// load is a snapshot for the sink, other than a repair.
type load struct {
	snapshot.Ended // only the request, while it is queued

	matches   func(tablename.Ref) bool
	confirmed []snapshot.Progress // of a pending one: the tables that all of these have finished are in the broker
}

// loads has a sink's snapshots by their outcome.
type loads struct {
	pending, completed, canceled []load

	client string
	where  map[string]string // the destination's conditions
}

// checkpoint is the progress of the active request, whose rows the sink has once its cursor reaches end.
type checkpoint struct {
	progress snapshot.Progress
	end      int64
}

// advance follows the active request. Its reader stays ahead of the broker, so a checkpoint is kept
// until the cursor reaches it. Comparing with the latest progress alone might never confirm a table.
func (c *Counter) advance(progress *snapshot.Progress, ordinal int64) {
	if ordinal < c.read.end {
		return
	}
	c.confirmed = c.read
	if progress == nil {
		return
	}
	c.read = checkpoint{*progress, max(c.Saved.Snapshots.Last(), progress.Superseded)}
	if ordinal >= c.read.end {
		c.confirmed = c.read
	}
}

// loads sorts the snapshots of a sink whose cursor is at an ordinal, and which was added at born.
func (c *Counter) loads(d *config.Destination, ordinal int64, born time.Time) *loads {
	status := c.Saved.Snapshots.Status()
	c.advance(status.Progress, ordinal)
	all := &loads{client: state.SinkID(d.Name, c.Sink.Name).Client, where: d.Snapshot.Where}
	add := func(list *[]load, l load) {
		patterns, reaches := l.Request.TablesFor(all.client)
		if reaches && l.Request.Repair == nil {
			l.matches = factory.MatchTables(l.Request.Tables, patterns, l.Captured)
			*list = append(*list, l)
		}
	}
	for _, r := range status.Queue {
		l := load{Request: r}
		if current := status.ProgressOf(r.ID); current != nil && r.ID == c.confirmed.progress.Request {
			l.confirmed = []snapshot.Progress{c.confirmed.progress, *current} // DDL or a cursor move can reopen a table
		}
		add(&all.pending, l)
	}
	for _, e := range status.Ended {
		l := load{Ended: e}
		if e.Request.ID == c.confirmed.progress.Request {
			l.confirmed = []snapshot.Progress{c.confirmed.progress}
		}
		// A first snapshot can end before its sink has reached the broker.
		predatesSink := e.Request.Reason != snapshot.ReasonStart && len(e.Request.Clients) == 0 && e.At.Before(born)
		switch {
		case !e.Cancelled && ordinal < max(e.End, e.Superseded):
			add(&all.pending, l)
		case predatesSink:
		case e.Cancelled:
			add(&all.canceled, l)
		default:
			add(&all.completed, l)
		}
	}
	return all
}

// isPending reports whether a snapshot has rows of a table that the broker has yet to confirm.
func (all *loads) isPending(t tablename.Ref) bool {
	name := snapshot.SavedName(t.Name)
	unfinished := func(p snapshot.Progress) bool {
		isActive := slices.ContainsFunc(p.Active, func(a snapshot.TableProgress) bool { return a.Table == name })
		return p.Upto == nil || p.Upto.Before(name) || isActive || slices.Contains(p.Again, name)
	}
	return slices.ContainsFunc(all.pending, func(l load) bool {
		return l.matches(t) && (l.confirmed == nil || slices.ContainsFunc(l.confirmed, unfinished))
	})
}

// isAboutToComplete reports whether a pending snapshot reads a whole table, which then stops counting with
// its last row. [loads.mayFindTables] keeps the count above 0 until that snapshot has completed.
func (all *loads) isAboutToComplete(t tablename.Ref) bool {
	return slices.ContainsFunc(all.pending, func(l load) bool { return all.readsWhole(l, t) })
}

// mayFindTables reports whether a pending snapshot can still read tables other than the listed ones.
// It lists them again before it ends, and an automatic one waits until any table matches.
func (all *loads) mayFindTables(listed []tablename.Ref) bool {
	return slices.ContainsFunc(all.pending, func(l load) bool {
		return l.Request.Reason != snapshot.ReasonOrdered || slices.ContainsFunc(listed, l.matches)
	})
}

// wasCanceled reports whether a table's first snapshot was canceled, and no later one has completed.
// The log does not say which tables a canceled request had finished, so they all count.
func (all *loads) wasCanceled(t tablename.Ref) bool {
	return slices.ContainsFunc(all.canceled, func(canceled load) bool {
		wasPartial := canceled.Request.Reason == snapshot.ReasonOrdered && !all.readsWhole(canceled, t)
		makesUp := func(l load) bool {
			return all.readsWhole(l, t) && (canceled.mayRepeat() || l.Request.At.After(canceled.Request.At))
		}
		return canceled.matches(t) && !wasPartial && !slices.ContainsFunc(all.completed, makesUp)
	})
}

// mayRepeat is false for a request that was made because the sink lacks the rows of all earlier ones.
func (l *load) mayRepeat() bool {
	r := &l.Request
	firstLoads := []string{snapshot.ReasonStart, snapshot.ReasonAdded, snapshot.ReasonFill}
	return !slices.Contains(firstLoads, r.Reason) && !strings.HasPrefix(r.ID, snapshot.MissedPrefix)
}

// readsWhole reports whether a request is for all rows of a table that the destination selects.
func (all *loads) readsWhole(l load, t tablename.Ref) bool {
	for name, condition := range l.Request.Where {
		if strings.EqualFold(name, t.String()) && condition != all.where[name] {
			return false
		}
	}
	return l.matches(t)
}

// replacesFill reports whether a completed snapshot has given a mirror the rows of a table.
func (all *loads) replacesFill(t tablename.Ref, known *drift.Table) bool {
	return slices.ContainsFunc(all.completed, func(l load) bool {
		// A mirror always has patterns. A request without them predates it, or release 0.8 has trimmed it.
		knewTheMirror := len(l.Request.Published[all.client]) > 0
		return knewTheMirror && all.readsWhole(l, t) && known.IsFilledBy(l.Request.At, l.At)
	})
}
