package snapshot

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Rewind prepares a cursor move, which invalidates pending chunks. Call it
// while no reader runs, save the cursors with ordinals of at least above, then
// call Rewound. After a crash in between, the move counts if any cursor was
// saved.
func (l *Log) Rewind(ctx context.Context) (above int64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	v, err := l.settle(ctx)
	if err != nil {
		return 0, err
	}
	detached, err := l.detached(ctx)
	if err != nil || len(v.chunks)+len(detached) == 0 && v.Passed == 0 && v.Reached == 0 {
		return 0, err
	}
	m, err := l.beginMove(ctx, v, 0)
	if err != nil {
		return 0, err
	}
	s := v.state
	s.Moving = m
	unsettled := *v
	unsettled.state, unsettled.settled = s, false
	l.setView(&unsettled)
	if _, err := l.save(ctx, &unsettled, s, v.chunks); err != nil {
		l.undo = true // as it may be saved all the same
		return 0, err
	}
	return m.Above, nil
}

// beginMove records the cursors before a move. It ignores attached ones below base.
func (l *Log) beginMove(ctx context.Context, v *view, base int64) (*moving, error) {
	attached, detached, err := l.allCursors(ctx)
	if err != nil {
		return nil, err
	}
	m := &moving{Above: max(v.floor(), highest(attached), highest(detached)) + 1}
	_, m.Oldest = lowest(attached, base)
	if len(v.chunks) > 0 {
		m.Cursors = map[string]int64{}
		maps.Copy(m.Cursors, attached)
		maps.DeleteFunc(m.Cursors, func(_ string, ordinal int64) bool { return ordinal < base })
		maps.Copy(m.Cursors, detached)
	}
	return m, nil
}

// lacking reports whether an attached recipient of r had not passed the chunk with
// this end. It also lists those recipients, unless that is all of them.
func (m *moving) lacking(r *Request, end int64, detached map[string]int64) (only []string, lacks bool) {
	if len(m.Cursors) == 0 {
		return nil, m.Oldest < end
	}
	recipients := r.Recipients()
	if len(recipients) == 0 {
		recipients = slices.Sorted(maps.Keys(m.Cursors))
	}
	for _, client := range recipients {
		ordinal, ok := m.Cursors[client]
		if !ok {
			ordinal = m.Oldest // where a new subscription starts
		}
		if _, isDetached := detached[client]; ordinal < end && !isDetached {
			only = append(only, client)
		}
	}
	if len(only) == len(recipients) {
		return nil, true
	}
	return only, len(only) > 0
}

// Rewound completes a cursor move. It discards all chunks and requeues the
// requests whose rows were not fully acknowledged. One that has ended is read
// again only for the recipients that lack rows.
func (l *Log) Rewound(ctx context.Context) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, err := l.settle(ctx)
	return err
}

// completeMove drops all chunks. Their rows are read again for attached cursors, and
// owed to detached ones. l.mu is held.
func (l *Log) completeMove(ctx context.Context, v *view) (*view, error) {
	attached, detached, err := l.allCursors(ctx)
	if err != nil {
		return nil, err
	}
	s := v.state
	if s.queued(s.Progress.Request) {
		s.pause(Paused{Progress: s.Progress})
	}
	var lost []entry // chunks that detached cursors do not get again
	var again []Request
	restored := map[string]bool{}
	for i, c := range v.chunks {
		r, ok := v.request(c.request)
		if !ok {
			continue
		}
		if _, lacks := v.Moving.lacking(&r, c.end, detached); lacks && !restored[r.ID] {
			p, err := l.progressBefore(ctx, v, i)
			if err != nil {
				return nil, err
			}
			s.pause(Paused{Progress: p})
			restored[r.ID] = true
			if !v.queued(r.ID) {
				if only, _ := v.Moving.lacking(&r, v.lastOf(r.ID), detached); only != nil {
					r.Remaining = only
				}
				again = append(again, r)
			}
		}
		if !restored[r.ID] || !v.queued(r.ID) {
			lost = append(lost, c)
		}
	}
	s.owe(lost, detached)
	s.Ended = slices.DeleteFunc(slices.Clone(s.Ended), func(e Ended) bool { return restored[e.Request.ID] })
	s.Queue = append(again, s.Queue...)
	s.resume()
	l.closeDebts(&s, attached, detached)
	s.First, s.Base, s.Passed, s.Moving = v.next(), v.Moving.Above, 0, nil
	s.forget(nil)
	return l.save(ctx, v, s, nil)
}

// Recount discards chunks whose ordinals belong to capture settings other than
// counts. Unacknowledged rows are read again. No reader may still use the old
// settings.
func (l *Log) Recount(ctx context.Context, counts string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	v, err := l.settle(ctx)
	if err != nil || !v.hasOtherNumbering(counts) {
		return err
	}
	u := *v
	if u.Moving, err = l.beginMove(ctx, v, v.Base); err != nil {
		return err
	}
	u.Moving.Above = v.Base
	if _, err = l.completeMove(ctx, &u); err != nil {
		return err
	}
	l.held.Store(false)
	return nil
}

// hasOtherNumbering reports whether a chunk's position belongs to another numbering.
func (v *view) hasOtherNumbering(counts string) bool {
	return len(v.chunks) > 0 && v.chunks[len(v.chunks)-1].counts != counts // as all before it
}

// Floor returns the lowest ordinal at which a destination without attached
// cursors may start.
func (l *Log) Floor(ctx context.Context) (int64, error) {
	v, err := l.open(ctx)
	if err != nil {
		return 0, err
	}
	detached, err := l.detached(ctx)
	if err != nil {
		return 0, err
	}
	return max(v.floor(), highest(detached)), nil
}

func (v *view) floor() int64 { return max(v.last(), v.Passed, v.Base, v.Reached) }

// Lacks reports whether a chunk after this ordinal was already deleted, so that
// a reader starting there cannot reproduce later ordinals.
func (l *Log) Lacks(ordinal int64) bool {
	v := l.view.Load()
	return v != nil && ordinal >= v.Base && ordinal < v.Passed
}

// Reset discards all state, even if it is corrupt. The caller must move every
// cursor.
func (l *Log) Reset(ctx context.Context) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	from, end, err := l.storedChunks(ctx)
	if err != nil {
		return err
	}
	v, err := l.save(ctx, &view{}, newState(), nil)
	if err != nil {
		return err
	}
	for n := from; n < end; n++ { // other log IDs are ignored, but a corrupt document's log ID is unknown
		if err := l.discard(ctx, n, l.remove); err != nil {
			return err
		}
	}
	fresh := *v
	fresh.settled = true
	l.clean, l.unsure = true, 0
	l.setView(&fresh)
	return nil
}

// Erase deletes all documents of a log that no cursor uses. It begins with the last chunk,
// so that it finds the rest again after a crash. The log must not be used afterwards.
func (l *Log) Erase(ctx context.Context) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	from, end, err := l.storedChunks(ctx)
	for n := end; n >= from && err == nil; n-- { // the chunk at end may have pieces without a head
		err = l.discard(ctx, n, l.remove)
	}
	if err != nil {
		return err
	}
	return l.remove(ctx, logDocument)
}

// storedChunks returns the numbers of the chunks that may have a head, even in a corrupt log.
// end is exclusive. l.mu is held.
func (l *Log) storedChunks(ctx context.Context) (from, end int64, _ error) {
	from, first := int64(1), int64(1)
	data, err := l.store.Load(ctx, logDocument)
	if s := new(state); err == nil && data != nil && decodeState(data, s) == nil {
		from, first = s.From, s.First
	}
	for end = first + 1; err == nil || errors.Is(err, ErrDamaged); end++ {
		if data, err = l.store.Load(ctx, headName(end)); data == nil && err == nil {
			return from, end, nil
		}
	}
	return 0, 0, fmt.Errorf("snapshots: %w", err)
}
