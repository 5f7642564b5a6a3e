package server

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/internal/lib/wake"
	"github.com/binlogmq/binlogmq/meta"
)

// idBlock is the number of batch IDs reserved by each save. After a crash,
// numbering resumes after the reserved range.
const idBlock = 1 << 20

// Backoff between failed saves.
const (
	minSaveBackoff = 100 * time.Millisecond
	maxSaveBackoff = 10 * time.Second
)

// dirty notes that the subscription has something to save. mu is held.
func (d *destination) dirty(s *sub) {
	s.run.moves++
	s.run.urgent = s.run.moves
	d.s.pokeSaver()
}

func (s *Server) pokeSaver() { wake.Up(s.saveWake) }

// save writes the subscription's record, unless moves up to need are already
// saved. last marks the final save after a disconnect, which reserves no
// further batch IDs. mu must not be held.
func (d *destination) save(ctx context.Context, s *sub, need int64, last bool) error {
	if err := s.run.saving.LockUnless(ctx); err != nil {
		return err
	}
	defer s.run.saving.Unlock()
	d.mu.Lock()
	if s.run.saved >= need && !last || s.run.forgotten {
		d.mu.Unlock()
		return nil
	}
	if d.fatal != nil {
		defer d.mu.Unlock()
		return d.fatal // I8
	}
	r := &meta.Record{Filter: s.filter, BatchFloor: s.nextID - 1, SavedAt: time.Now(), Skips: s.skips, Numbering: s.numbering}
	if !last {
		r.BatchFloor += idBlock
	}
	moves := s.run.moves
	var err error
	// I2: Capture position and state atomically.
	r.Cursor, err = s.whole(s.run.buffer)
	s.run.buffer = r.Cursor.State
	d.mu.Unlock()
	if err == nil {
		killpoint.Hit("server.save")
		err = d.s.store.Save(ctx, s.id, r)
		killpoint.Hit("server.saved")
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil {
		s.run.saveTries.Failed(d.s.log, "cannot save the cursor; retrying", err, "destination", d.name, "client", s.id.Client)
		s.run.saveErr = err
		if errors.Is(err, meta.ErrFenced) {
			d.fence(err)
		}
		return err
	}
	s.run.saveTries.Succeeded()
	s.run.saveErr = nil
	s.floor = r.BatchFloor
	s.run.forgotten = last
	s.run.saved, s.run.savedLast, s.run.savedAt = moves, r.Cursor.Last(), r.SavedAt
	s.wakeSaveWaiters()
	return nil
}

// wakeSaveWaiters makes saveBefore check again. mu is held.
func (s *sub) wakeSaveWaiters() {
	if s.run.savedCh != nil {
		close(s.run.savedCh)
		s.run.savedCh = nil
	}
}

// notSaved adds the subscription's name to an error, unless the store already
// did.
func notSaved(id Identity, err error) error {
	if strings.Contains(err.Error(), id.String()) {
		return err
	}
	return fmt.Errorf("%s: position not saved: %w", id, err)
}

// saveFirst saves a subscription that is not connected yet. With repeat, it
// retries until ctx ends.
func (d *destination) saveFirst(ctx context.Context, s *sub, repeat bool) error {
	backoff := retry.Backoff{Min: minSaveBackoff, Max: maxSaveBackoff}
	for {
		err := d.save(ctx, s, 1<<62, false)
		if err == nil || !repeat || errors.Is(err, meta.ErrFenced) || ctx.Err() != nil { // I8
			return err
		}
		t := time.NewTimer(backoff.Next())
		select {
		case <-ctx.Done():
			t.Stop()
			return err
		case <-t.C:
		}
	}
}

// saveBefore synchronously saves the subscription's moves up to need, retrying
// until ctx ends.
func (d *destination) saveBefore(ctx context.Context, s *sub, need int64) error {
	for {
		err := d.save(ctx, s, need, false)
		d.mu.Lock()
		if s.run.saved >= need {
			d.mu.Unlock()
			return nil
		}
		if err != nil && d.fatal != nil {
			d.mu.Unlock()
			return d.fatal
		}
		if s.run.savedCh == nil {
			s.run.savedCh = make(chan struct{})
		}
		saved := s.run.savedCh
		d.mu.Unlock()
		d.s.pokeSaver()
		select {
		case <-saved:
		case <-ctx.Done():
			return &SaveError{Identity: s.id, Err: errors.Join(ctx.Err(), err)}
		case <-d.s.ctx.Done():
			return &SaveError{Identity: s.id, Err: errors.Join(ErrStopped, err)}
		}
	}
}

// reserve saves the record to reserve more batch IDs. The caller holds mu,
// which is released during the save.
func (d *destination) reserve(ctx context.Context, s *sub) error {
	d.mu.Unlock()
	defer d.mu.Lock()
	if err := d.save(ctx, s, 1<<62, false); err != nil {
		return fmt.Errorf("%s: %w: %w", s.id, ErrBatchIDs, err)
	}
	return nil
}

// saver saves moving cursors until the server stops.
func (s *Server) saver() {
	backoff := retry.Backoff{Min: minSaveBackoff, Max: maxSaveBackoff}
	var delay time.Duration
	for {
		if !s.awaitMoves() {
			return
		}
		if pause := max(s.opts.SaveInterval, delay); pause > 0 {
			t := time.NewTimer(pause)
			select {
			case <-s.ctx.Done():
				t.Stop()
				return
			case <-t.C:
			}
		}
		if s.saveDirty(s.ctx) {
			delay = 0
			backoff.Reset()
			continue
		}
		delay = backoff.Next()
		s.pokeSaver()
	}
}

// awaitMoves blocks until a save may be due. It returns false when the server stops.
func (s *Server) awaitMoves() bool {
	var idle <-chan time.Time
	if interval := s.opts.IdleSaveInterval; interval > 0 {
		t := time.NewTimer(interval / 8)
		defer t.Stop()
		idle = t.C
	}
	select {
	case <-s.ctx.Done():
		return false
	case <-s.saveWake:
	case <-idle:
	}
	return true
}

// postponed reports whether the unsaved moves are idle and can wait. mu is held.
func (d *destination) postponed(s *sub) bool {
	return s.run.connected && s.run.saved >= s.run.urgent && time.Since(s.run.savedAt) < d.s.opts.IdleSaveInterval
}

// saveDirty saves every cursor that has moved. It returns whether all are saved.
func (s *Server) saveDirty(ctx context.Context) bool {
	ok := true
	for _, d := range s.all() {
		d.mu.Lock()
		var subs []*sub
		if d.fatal == nil {
			for _, x := range sortedSubs(d.subs) {
				if x.run.moves != x.run.saved && !d.postponed(x) {
					subs = append(subs, x)
				}
			}
		}
		d.mu.Unlock()
		for _, x := range subs {
			d.mu.Lock()
			need, last := x.run.moves, !x.run.connected
			d.mu.Unlock()
			if d.save(ctx, x, need, last) != nil {
				ok = false
				continue
			}
			d.mu.Lock()
			d.forgetSaved(x)
			d.mu.Unlock()
		}
	}
	return ok
}

// forgetSaved drops the in-memory state of a disconnected subscription once its
// cursor is saved.
func (d *destination) forgetSaved(s *sub) {
	if !s.run.connected && s.run.moves == s.run.saved && d.subs[s.id.Client] == s {
		delete(d.subs, s.id.Client)
	}
}

// SaveState does what [Client.SaveState] describes, for the subscription id.
func (s *Server) SaveState(ctx context.Context, id Identity, state []byte) error {
	d, err := s.destination(id.Destination)
	if err != nil {
		return err
	}
	x, move, err := d.setState(id, state)
	if err != nil {
		return err
	}
	return d.saveBefore(ctx, x, move)
}

// setState replaces the state and returns the subscription and its new move
// count.
func (d *destination) setState(id Identity, state []byte) (*sub, int64, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	x, err := d.connected(id)
	if err != nil {
		return nil, 0, err
	}
	if d.fatal != nil {
		return nil, 0, d.fatal // I8: a fenced process saves nothing
	}
	x.cursor.State, x.lazy = append(x.cursor.State[:0], state...), nil
	d.dirty(x)
	return x, x.run.moves, nil
}

// whole returns a copy of the cursor with its state, for which it uses the memory of
// buffer. The destination's mu is held.
func (s *sub) whole(buffer []byte) (c event.Cursor, err error) {
	c = s.cursor
	c.Position.GTIDs = c.Position.GTIDs.Clone()
	if s.lazy != nil {
		if c.State, err = s.lazy.State(); err != nil {
			return event.Cursor{}, fmt.Errorf("%s: state of the saved position: %w", s.id, err)
		}
	}
	if c.State != nil {
		c.State = append(buffer[:0], c.State...)
	}
	return c, nil
}
