package servers

import (
	"context"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// Primary names the semi-synchronous primary that a destination reads, or read last. It has no UUID if
// the destination reads a replica, or a server that commits without its replicas.
type Primary struct {
	UUID    string `json:"server_uuid,omitempty"`
	Address string `json:"address,omitempty"`
	Seen    int64  `json:"seen,omitempty"` // when it was running, in Unix seconds by its own clock

	// Demoted is the UUID of the server that is read, if that has ceased to be such a primary.
	Demoted string `json:"demoted,omitempty"`
}

// withoutRole returns the record for a destination that reads sv, which is no such primary.
func (p Primary) withoutRole(sv *source.Server) Primary {
	if p.is(sv) || p.Demoted == sv.UUID {
		return Primary{Demoted: sv.UUID}
	}
	return Primary{}
}

func (p Primary) is(sv *source.Server) bool { return p.UUID == sv.UUID }

// restarted reports whether the primary, to which s is connected, may have restarted since it was seen.
func (p Primary) restarted(ctx context.Context, s *source.SQLSession) bool {
	started, _, err := s.Clock(ctx)
	return err != nil || started >= p.Seen
}

// PrimaryRecord keeps a [Primary] across restarts. It is safe for concurrent use.
type PrimaryRecord struct {
	mu      sync.Mutex
	current Primary

	saving sync.Mutex // held during store, which may take long
	saved  Primary
	store  func(context.Context, Primary) error
}

// Restore sets the saved value, and the function that saves the next one. store may be nil.
// Call it before the first connection.
func (r *PrimaryRecord) Restore(saved Primary, store func(context.Context, Primary) error) {
	r.current = saved
	r.saved = saved
	r.store = store
}

// Forget lets the destination read any server that has its position.
func (r *PrimaryRecord) Forget(ctx context.Context) error {
	r.set(Primary{})
	return r.Save(ctx)
}

// Save writes the record if it has changed.
func (r *PrimaryRecord) Save(ctx context.Context) error {
	r.saving.Lock()
	defer r.saving.Unlock()
	current := r.get()
	if r.store == nil || current == r.saved {
		return nil
	}
	err := r.store(ctx, current)
	if err == nil {
		r.saved = current
	}
	return err
}

func (r *PrimaryRecord) get() Primary {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.current
}

func (r *PrimaryRecord) set(p Primary) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.current = p
}

// NoteRole records whether the server that a reader at pos is about to stream from is a
// semi-synchronous primary. The caller then saves the record.
func (l *List) NoteRole(ctx context.Context, s *source.SQLSession, sv *source.Server, pos *event.Position) error {
	known := l.Selector.Primary.get()
	next := known.withoutRole(sv)
	if isSemiSync(sv) {
		o, err := l.Observe(ctx, s, sv)
		if err != nil {
			return err
		}
		next, err = roleOf(ctx, s, &o, pos, known)
		if err != nil {
			return err
		}
	}
	l.Selector.Primary.set(next)
	return nil
}

// followRole is [List.NoteRole] for a running stream, whose server may be demoted or change its settings.
func (l *List) followRole(ctx context.Context, s *source.SQLSession, o *Observation, pos *event.Position) error {
	known := l.Selector.Primary.get()
	if known.is(o.Server) {
		unchanged := isSemiSync(o.Server) && !o.Server.ReadOnly()
		// A reader whose sinks are slow may not have noticed a crash yet. Its next connection must know the primary.
		if unchanged || known.restarted(ctx, s) {
			return nil
		}
	}
	next, err := roleOf(ctx, s, o, pos, known)
	if err == nil && l.Selector.streams(o.Server.UUID) {
		l.Selector.Primary.set(next)
	}
	return err
}

// roleOf returns the record for a destination that reads the observed server. known is the current one.
func roleOf(ctx context.Context, s *source.SQLSession, o *Observation, pos *event.Position, known Primary) (Primary, error) {
	stillPrimary := known.is(o.Server) && !o.Server.ReadOnly()
	isPrimary := stillPrimary || o.promoted(pos)
	if !isPrimary || !isSemiSync(o.Server) {
		return known.withoutRole(o.Server), nil
	}
	started, now, err := afterStart(ctx, s.Clock)
	if stillPrimary && known.Address == s.Address && started < known.Seen {
		return known, err
	}
	return Primary{UUID: o.Server.UUID, Address: s.Address, Seen: now}, err
}

// afterStart reads a server's clock once that has left its start behind. Both have whole seconds, so
// a server that was seen any earlier would count as restarted from then on.
func afterStart(ctx context.Context, clock func(context.Context) (started, now int64, err error)) (started, now int64, err error) {
	const minUptime = 2 // started may err by a second
	started, now, err = clock(ctx)
	if err != nil || now-started >= minUptime {
		return started, now, err
	}
	if err := retry.Sleep(ctx, minUptime*time.Second); err != nil {
		return 0, 0, err
	}
	return clock(ctx)
}

// isSemiSync reports whether the destination relies on the server to commit only what a replica has.
func isSemiSync(sv *source.Server) bool { return sv.AwaitsCommits() && sv.CommitsAfterReplicas() }

// savePrimary saves what the poller has noted, until ctx ends. The poller must not wait for the
// store, which may be on the very server that is failing.
func (w *Watcher) savePrimary(ctx context.Context) {
	for retry.Sleep(ctx, w.period/4) == nil {
		err := w.list.Selector.Primary.Save(ctx)
		if err != nil {
			w.list.Log.Debug("cannot save the source's role", "error", err)
		}
	}
}
