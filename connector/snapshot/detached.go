package snapshot

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// maxOwed bounds the requests that one client is owed.
	maxOwed = 16

	// maxOwedBytes bounds all debts together. Larger ones are widened.
	maxOwedBytes = 64 << 10
)

// MissedPrefix begins the ID of a request that pays a debt.
const MissedPrefix = "missed-"

// debts holds the requests that each client has missed. A debt has no recipients,
// and no ID if it stands for several requests. Its slices are immutable.
type debts map[string][]Request

// Awaited reports whether a client at an ordinal may still lack rows of a snapshot. The log must be loaded.
func (l *Log) Awaited(client string, ordinal int64) bool {
	v := l.view.Load()
	queued := slices.ContainsFunc(v.Queue, func(r Request) bool { return r.Repair == nil && r.reaches(client) })
	return queued || len(v.Owed[client]) > 0 || ordinal < v.last()
}

// Retain keeps all chunks until release is called, even if every cursor has
// passed them. It waits for a deletion that is in progress.
func (l *Log) Retain() (release func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.retained.Add(1)
	return sync.OnceFunc(func() { l.retained.Add(-1) })
}

// Beyond returns the ordinal at which a detached cursor continues, if its binlog
// position has been found at ordinal now. Chunks take no room in the binlog, so it
// may have passed some that follow. Receiving those again would put their rows
// after newer changes that it has published (I4).
func (l *Log) Beyond(ctx context.Context, was, now int64) (int64, error) {
	v, err := l.open(ctx)
	if err != nil {
		return 0, err
	}
	for i, ok := v.find(now); ok && v.chunks[i].end <= was; i, ok = v.find(now) {
		now = v.chunks[i].end
	}
	return now, nil
}

// Rejoin prepares the return of a detached cursor, whose ordinal changes from was
// to now. It queues the requests that the client has missed, for that client
// alone. oldest is the lowest ordinal of the attached cursors, or now if there are
// none. If now is lower, it must have been counted back without chunks.
//
// Call it under [Log.Retain], and save the cursor before releasing. After a crash
// in between, call it again.
func (l *Log) Rejoin(ctx context.Context, client string, was, now, oldest int64) error {
	if now < 0 {
		return fmt.Errorf("pipeline %s: snapshots: client %s cannot rejoin at ordinal %d", l.store.Destination(), client, now)
	}
	return l.change(ctx, func(v *view) error {
		s, left := v.state, v.chunks
		missed := v.chunks[:v.passed(max(now, oldest))]
		s.owe(missed, map[string]int64{client: was})
		if len(missed) == 0 && len(s.Owed[client]) == 0 && s.Base <= now && s.Passed <= now {
			return nil
		}
		s.pay(client)
		if len(missed) > 0 {
			s.Settled = with(s.Settled, client, max(s.Settled[client], missed[len(missed)-1].end))
		}
		if now < oldest {
			detached, err := l.detached(ctx)
			if err != nil {
				return err
			}
			left = s.drop(v.chunks, len(missed), detached)
		}
		if now < s.Base || now < s.Passed {
			s.Reached = max(s.Reached, s.Base, s.Passed)
			s.Base, s.Passed = min(s.Base, now), min(s.Passed, now)
		}
		l.passed = cursorSample{}
		_, err := l.save(ctx, v, s, left)
		return err
	})
}

// with returns a copy of m that has one more entry.
func with[M ~map[string]V, V any](m M, key string, value V) M {
	next := make(M, len(m)+1)
	maps.Copy(next, m)
	next[key] = value
	return next
}

// detached returns the detached cursors. Read the attached ones first, so that a
// cursor which detaches in between is in both results.
func (l *Log) detached(ctx context.Context) (map[string]int64, error) {
	cursors, err := l.store.Detached(ctx)
	if err != nil {
		return nil, fmt.Errorf("snapshots: %w", err)
	}
	return cursors, nil
}

// owe records the requests of the chunks that detached cursors will never get.
func (s *state) owe(chunks []entry, detached map[string]int64) {
	if len(detached) == 0 {
		return
	}
	ends := map[string]int64{}
	for _, c := range chunks {
		ends[c.request] = c.end
	}
	for _, c := range chunks {
		if c.end != ends[c.request] { // the request's last chunk decides
			continue
		}
		r, ok := s.request(c.request)
		if !ok || r.Repair != nil {
			continue
		}
		for client, ordinal := range detached {
			if max(ordinal, s.Settled[client]) < c.end && r.reaches(client) {
				s.Owed = with(s.Owed, client, addDebt(s.Owed[client], r.debtTo(client)))
			}
		}
	}
	s.Owed.shrink()
}

// debtTo returns what a client is owed if it misses the request.
func (r *Request) debtTo(client string) Request {
	debt := Request{ID: r.ID, Tables: r.Tables, Where: r.Where, Reason: r.Reason}
	if tables := r.Published[client]; len(tables) > 0 {
		debt.Published = map[string][]string{client: tables}
	}
	return debt
}

// addDebt returns a client's debts with one more, unless it is a duplicate.
func addDebt(owed []Request, debt Request) []Request {
	owed = slices.Clone(owed)
	for i := range owed {
		if o := &owed[i]; o.SameRows(&debt) {
			if o.ID != debt.ID {
				o.ID = ""
			}
			return owed
		}
	}
	if owed = append(owed, debt); len(owed) > maxOwed {
		return mergeOldest(owed)
	}
	return owed
}

// mergeOldest replaces the first two debts by one that reads the rows of both.
func mergeOldest(owed []Request) []Request {
	a, b := &owed[0], &owed[1]
	both := Request{Reason: a.Reason, Where: maps.Clone(a.Where)}
	maps.DeleteFunc(both.Where, func(table, condition string) bool { return b.Where[table] != condition })
	if maps.EqualFunc(a.Published, b.Published, slices.Equal) {
		both.Published = a.Published
	}
	patterns := slices.Concat(a.Tables, b.Tables)
	excludes := func(pattern string) bool { return strings.HasPrefix(strings.TrimSpace(pattern), "!") }
	switch {
	case slices.Equal(a.Tables, b.Tables):
		both.Tables = a.Tables
	case len(a.Tables) > 0 && len(b.Tables) > 0 && !slices.ContainsFunc(patterns, excludes):
		both.Tables = slices.Compact(slices.Sorted(slices.Values(patterns)))
	}
	return append([]Request{both}, owed[2:]...)
}

// shrink widens the largest debts until all fit maxOwedBytes. A client then gets
// more rows than it missed, but never fewer.
func (d *debts) shrink() {
	for jsonSize(*d) > maxOwedBytes {
		largest, size := "", 0
		for _, client := range slices.Sorted(maps.Keys(*d)) {
			owed := (*d)[client]
			if n := jsonSize(owed); n > size && (len(owed) > 1 || owed[0].Tables != nil || owed[0].Published != nil) {
				largest, size = client, n
			}
		}
		switch owed := (*d)[largest]; {
		case size == 0: // only conditions remain, which may keep rows private
			return
		case len(owed) > 1:
			*d = with(*d, largest, mergeOldest(owed))
		default:
			*d = with(*d, largest, []Request{{ID: owed[0].ID, Where: owed[0].Where, Reason: owed[0].Reason}})
		}
	}
}

func jsonSize(v any) int {
	text, _ := json.Marshal(v) // it is saved as JSON too
	return len(text)
}

// without returns the debts for which drop is false.
func (d debts) without(drop func(client string, debt *Request) bool) (kept debts) {
	for client, owed := range d {
		if owed = slices.DeleteFunc(slices.Clone(owed), func(r Request) bool { return drop(client, &r) }); len(owed) > 0 {
			kept = with(kept, client, owed)
		}
	}
	return kept
}

// pay queues what a client is owed.
func (s *state) pay(client string) {
	now := time.Now().UTC()
	for _, r := range s.Owed[client] {
		if s.willPay(client, &r) {
			continue
		}
		var salt [4]byte
		_, _ = rand.Read(salt[:]) // never fails
		r.ID = fmt.Sprintf("%s%s-%x", MissedPrefix, now.Format("20060102T150405Z"), salt)
		r.Clients = []string{client}
		r.At = now
		s.Queue = append(slices.Clone(s.Queue), r)
	}
	s.Owed = s.Owed.without(func(c string, _ *Request) bool { return c == client })
}

// willPay reports whether another request for the same rows has yet to begin, and only repeats the
// debt. A client that is detached twice during one request is owed it twice. One that leaves before it
// has saved an added table requests that again when it returns. Both need the rows only once.
func (s *state) willPay(client string, debt *Request) bool {
	return slices.ContainsFunc(s.Queue, func(q Request) bool {
		progress, _ := s.progressOf(q.ID)
		isRepetition := strings.HasPrefix(q.ID, MissedPrefix) || q.Reason == ReasonAdded
		return isRepetition && q.reaches(client) && !progress.Begun() && q.Reason == debt.Reason && q.SameRows(debt)
	})
}

// closeDebts ends the debts of clients that are no longer detached, and reports
// whether there were any. It pays those that a cursor move has attached, and
// forgets those without a cursor. l.mu is held.
func (l *Log) closeDebts(s *state, attached, detached map[string]int64) bool {
	if l.retained.Load() > 0 { // a rejoining cursor may be in neither list
		return false
	}
	before := len(s.Owed)
	for _, client := range slices.Sorted(maps.Keys(s.Owed)) {
		_, isAttached := attached[client]
		if _, isDetached := detached[client]; isAttached && !isDetached {
			s.pay(client)
		}
	}
	s.Owed = s.Owed.without(func(client string, _ *Request) bool {
		_, isDetached := detached[client]
		return !isDetached
	})
	return len(s.Owed) != before
}
