package snapshot

import (
	"context"
	"errors"
	"fmt"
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
	if err != nil || len(v.chunks) == 0 && v.Passed == 0 {
		return 0, err
	}
	_, lowest, highest, err := l.cursors(ctx, 0)
	if err != nil {
		return 0, err
	}
	m := &moving{Oldest: lowest, Above: max(v.floor(), highest) + 1}
	s := v.state
	s.Moving = m
	unsettled := *v
	unsettled.state, unsettled.settled = s, false
	l.view.Store(&unsettled)
	if _, err := l.save(ctx, &unsettled, s, v.chunks); err != nil {
		l.undo = true // as it may be saved all the same
		return 0, err
	}
	return m.Above, nil
}

// Rewound completes a cursor move. It discards all chunks and requeues the
// requests whose rows were not fully acknowledged.
func (l *Log) Rewound(ctx context.Context) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, err := l.settle(ctx)
	return err
}

// rewound drops all chunks. l.mu is held.
func (l *Log) rewound(ctx context.Context, v *view) (*view, error) {
	s := v.state
	dropped := v.chunks[v.passed(v.Moving.Oldest):]
	begun := false
	var again []Request
	for i := range dropped {
		id := dropped[i].request
		e := slices.IndexFunc(s.Ended, func(e Ended) bool { return e.Request.ID == id })
		if e >= 0 && s.Ended[e].Cancelled {
			continue
		}
		if !begun {
			begun = true
			c, err := l.chunk(ctx, v.Life, v.next()-int64(len(dropped)-i), &dropped[i])
			if err != nil {
				return nil, err
			}
			s.Progress = c.Before
			s.Progress.Step = v.Progress.Step
			if p := &v.Progress; p.Request == c.Before.Request { // what was learnt since
				s.Progress.add(p.Again)
				s.Progress.Of, s.Progress.Noted = p.Of, p.Noted
			}
		}
		if e >= 0 {
			again = append(again, s.Ended[e].Request)
			s.Ended = slices.Delete(slices.Clone(s.Ended), e, e+1)
		}
	}
	s.Progress.Step++
	s.Queue = append(again, s.Queue...)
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
	if err != nil || !v.otherwise(counts) {
		return err
	}
	_, lowest, _, err := l.cursors(ctx, v.Base)
	if err != nil {
		return err
	}
	u := *v
	u.Moving = &moving{Oldest: lowest, Above: v.Base}
	if _, err = l.rewound(ctx, &u); err != nil {
		return err
	}
	l.held.Store(false)
	return nil
}

// otherwise reports whether a chunk's position belongs to another numbering.
func (v *view) otherwise(counts string) bool {
	return len(v.chunks) > 0 && v.chunks[len(v.chunks)-1].counts != counts // as all before it
}

// Floor returns the lowest ordinal at which a destination without cursors may
// start.
func (l *Log) Floor(ctx context.Context) (int64, error) {
	v, err := l.open(ctx)
	if err != nil {
		return 0, err
	}
	return v.floor(), nil
}

func (v *view) floor() int64 { return max(v.last(), v.Passed, v.Base) }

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
	from, first := int64(1), int64(1)
	if data, err := l.keeper.Load(ctx, logDocument); err == nil && data != nil {
		var s state
		if decodeState(data, &s) == nil {
			from, first = s.From, s.First
		}
	}
	v, err := l.save(ctx, &view{}, newState(), nil)
	if err != nil {
		return err
	}
	for n := from; ; n++ { // other generations are ignored, but a corrupt document's generation is unknown
		data, err := l.keeper.Load(ctx, headName(n))
		if err != nil && !errors.Is(err, ErrDamaged) {
			return fmt.Errorf("snapshots: %w", err)
		}
		if data == nil && err == nil && n > first {
			break
		}
		if err := l.discard(ctx, n); err != nil {
			return err
		}
	}
	fresh := *v
	fresh.settled = true
	l.clean, l.unsure = true, 0
	l.view.Store(&fresh)
	return nil
}
