package state

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

// RequestInitialSnapshot implements start: snapshot, and the first start of a mirror,
// for subscriptions without a cursor. Call it before their first cursor is saved, so
// that a crash cannot lose the request.
func (d *Destination) RequestInitialSnapshot(ctx context.Context) error {
	everyone := d.Config.Start == config.StartSnapshot
	if !everyone && !slices.ContainsFunc(d.Config.Sinks, func(s config.Sink) bool { return d.Config.StartsWithSnapshot(&s) }) {
		return nil
	}
	cursors, err := d.ListCursors(ctx)
	if err != nil {
		return err
	}
	var clients []string
	if len(cursors) > 0 || !everyone {
		if err := d.Snapshots.Load(ctx); err != nil {
			return err
		}
		for i := range d.Config.Sinks {
			s := &d.Config.Sinks[i]
			if !d.Config.StartsWithSnapshot(s) {
				continue
			}
			id := SinkID(d.Config.Name, s.Name)
			if c := cursors.Find(id); c == nil || c.Forgotten() || d.outgrewInitialSnapshot(ctx, s) {
				clients = append(clients, id.Client)
			}
		}
		if len(clients) == 0 {
			return nil
		}
	}
	return d.RequestSnapshot(ctx, snapshot.ReasonStart, clients)
}

// outgrewInitialSnapshot reports whether a sink's tables changed after its initial
// snapshot was limited to them, and before the sink saved any settings. Without
// saved settings, nothing else notices the added tables.
func (d *Destination) outgrewInitialSnapshot(ctx context.Context, s *config.Sink) bool {
	id, requests := SinkID(d.Config.Name, s.Name), d.initialSnapshots(s)
	hasAllTables := func(r snapshot.Request) bool {
		patterns, _ := r.TablesFor(id.Client)
		return r.Scope() == nil || slices.Equal(patterns, s.Tables)
	}
	if len(requests) == 0 || slices.ContainsFunc(requests, hasAllTables) {
		return false
	}
	record, err := d.Store.Load(ctx, id) // the sink reports an unreadable cursor
	return err == nil && len(record.Cursor.State) == 0
}

// AwaitsInitialSnapshot reports whether a sink that has never run begins with a snapshot. The file
// alone cannot say: a request outlasts an edit of start, and a cursor that was set by hand gets none.
// d.Snapshots must be loaded.
func (d *Destination) AwaitsInitialSnapshot(s *config.Sink) bool {
	st := d.Snapshots.Status()
	pending := st.Unacknowledged
	for _, r := range st.Queue {
		pending = append(pending, r.ID)
	}
	return slices.ContainsFunc(d.initialSnapshots(s), func(r snapshot.Request) bool {
		return d.Config.StartsWithSnapshot(s) || slices.Contains(pending, r.ID)
	})
}

// initialSnapshots returns the requests of a first start that are for a sink, queued or ended.
func (d *Destination) initialSnapshots(s *config.Sink) []snapshot.Request {
	id, st := SinkID(d.Config.Name, s.Name), d.Snapshots.Status()
	requests := slices.Clone(st.Queue)
	for _, e := range st.Ended {
		requests = append(requests, e.Request)
	}
	return slices.DeleteFunc(requests, func(r snapshot.Request) bool {
		_, isForSink := r.TablesFor(id.Client)
		return !isForSink || r.Reason != snapshot.ReasonStart
	})
}

// automaticRequest returns a request that also serves the clients which may
// subscribe later.
func (d *Destination) automaticRequest(reason string, clients []string) snapshot.Request {
	r := newRequest(d.Config, reason, clients)
	if len(clients) == 0 && r.Published != nil && !d.SinksOnly {
		r.Published[snapshot.AnyClient] = nil
	}
	return r
}

// RequestSnapshot queues an automatic snapshot for clients, or for all if
// there are none, unless an equivalent one is waiting. It cancels earlier
// automatic snapshots that the new one covers.
func (d *Destination) RequestSnapshot(ctx context.Context, reason string, clients []string) error {
	if err := d.Snapshots.Load(ctx); err != nil {
		return err
	}
	r := d.automaticRequest(reason, clients)
	st := d.Snapshots.Status()
	var superseded []string
	for _, q := range st.Queue {
		progress := st.ProgressOf(q.ID)
		begun := progress != nil && progress.Begun()
		switch {
		case q.Reason == snapshot.ReasonOrdered || q.Repair != nil || !slices.Equal(q.Tables, r.Tables) || !maps.Equal(q.Where, r.Where):
		case q.Reason == reason && serves(&q, &r) && !begun:
			return nil // requested just before a crash
		case covers(clients, q.Recipients()):
			superseded = append(superseded, q.ID)
		}
	}
	if err := d.Snapshots.Order(ctx, r); err != nil {
		return err
	}
	d.Log.Info("snapshot requested", "destination", d.Config.Name, "id", r.ID, "reason", reason, "subscriptions", cmp.Or(strings.Join(clients, ", "), "all"))
	LogOutboxesIn(d.Log, d.Config, &r)
	for _, id := range superseded {
		if err := d.Snapshots.Cancel(ctx, id); err != nil {
			return err
		}
		d.Log.Info("snapshot superseded", "destination", d.Config.Name, "id", id)
	}
	return nil
}

// serves reports whether request a has the recipients of b, with their tables.
func serves(a, b *snapshot.Request) bool {
	if !covers(a.Recipients(), b.Recipients()) {
		return false
	}
	have, want := a.Scope(), b.Scope()
	if have == nil || want == nil {
		return have == nil
	}
	return !slices.ContainsFunc(want, func(w []string) bool {
		return !slices.ContainsFunc(have, func(h []string) bool { return slices.Equal(h, w) })
	})
}

// covers reports whether the clients a include the clients b. An empty list
// means all clients.
func covers(a, b []string) bool {
	if len(a) == 0 || len(b) == 0 {
		return len(a) == 0
	}
	return lists.ContainsAll(a, b)
}
