package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/meta"
)

// Subscribe does what [Client.Subscribe] describes, for the subscription id.
//
// If the cursor does not match the stream and the reader has already reached
// it, Subscribe fails. Otherwise the mismatch stops the destination when the
// reader reaches the cursor.
func (s *Server) Subscribe(ctx context.Context, id Identity, filter string, opts ...SubscribeOption) error {
	if err := id.Validate(); err != nil {
		return err
	}
	var o subscribeOptions
	for _, f := range opts {
		f(&o)
	}
	d, err := s.destination(id.Destination)
	if err != nil {
		return err
	}
	if o.matcher == nil {
		if o.matcher, err = d.checkedFilter(ctx, id, filter); err != nil {
			return fmt.Errorf("%s: filter: %w", id, err)
		}
	}
	connect := func() error { return d.subscribe(ctx, id, filter, o) }
	if d.opts.Admit == nil || s.withSub(id, func(*destination, *sub) error { return nil }) == nil {
		return connect()
	}
	return d.ended(d.opts.Admit(ctx, id, connect))
}

func (d *destination) subscribe(ctx context.Context, id Identity, filter string, o subscribeOptions) error {
	ctx, leave, err := d.enter(ctx)
	if err != nil {
		return err
	}
	defer leave()
	if err := d.prepare(ctx); err != nil {
		return err
	}
	d.subscribing.Add(1)
	defer d.subscribing.Add(-1)
	x, again, err := d.subscription(ctx, id, filter, o)
	if err != nil || again {
		return d.ended(err)
	}
	// The first cursor must not move with a crash, and no batch id may be used twice.
	if err := d.saveFirst(ctx, x, o.untilSaved); err != nil {
		d.keep(x)
		return d.ended(notSaved(id, err))
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.gone {
		return ErrStopped
	}
	return d.connect(x)
}

// Subscribing reports whether a Subscribe call may have chosen a first cursor that
// is not saved yet. It also returns true for an unknown destination.
func (s *Server) Subscribing(destination string) bool {
	d, err := s.destination(destination)
	return err != nil || d.subscribing.Load() > 0
}

// Unsubscribe does what [Client.Unsubscribe] describes, for the subscription id.
func (s *Server) Unsubscribe(ctx context.Context, id Identity) error {
	if err := id.Validate(); err != nil {
		return err
	}
	d, err := s.destination(id.Destination)
	if err != nil {
		return err
	}
	ctx, leave, err := d.enter(ctx)
	if err != nil {
		return err
	}
	defer leave()
	d.mu.Lock()
	delete(d.ackedBegin, id.Client)
	delete(d.left.byClient, id.Client)
	x := d.subs[id.Client]
	if x != nil {
		d.drop(x)
		delete(d.subs, id.Client)
	}
	d.mu.Unlock()
	if x != nil {
		if err := x.run.saving.LockUnless(ctx); err != nil {
			return err
		}
		x.run.forgotten = true
		x.run.saving.Unlock()
	}
	return d.s.store.Delete(ctx, id)
}

// Disconnect does what [Client.Disconnect] describes, for the subscription id.
func (s *Server) Disconnect(ctx context.Context, id Identity) error {
	d, err := s.destination(id.Destination)
	if err != nil {
		return err
	}
	ctx, leave, err := d.enter(ctx)
	if err != nil {
		return err
	}
	defer leave()
	d.mu.Lock()
	x, err := d.connected(id)
	if err != nil {
		d.mu.Unlock()
		return err
	}
	d.left.add(x.status(0))
	d.drop(x)
	if x.inTransaction {
		d.ackedBegin[id.Client] = x.cursor.Ordinal
	}
	need := x.run.moves
	d.mu.Unlock()
	if err := d.save(ctx, x, need, true); err != nil {
		d.mu.Lock()
		x.run.moves++ // save even if only to release the reserved batch IDs
		d.mu.Unlock()
		d.s.pokeSaver()
		return &SaveError{Identity: id, Err: err}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.forgetSaved(x)
	return nil
}

// Subscription describes one subscription, connected or not. It returns
// [ErrNotSubscribed] for an unknown one.
func (s *Server) Subscription(ctx context.Context, id Identity) (SubscriptionInfo, error) {
	d, err := s.destination(id.Destination)
	if err != nil {
		return SubscriptionInfo{}, err
	}
	d.mu.Lock()
	if x := d.subs[id.Client]; x != nil {
		defer d.mu.Unlock()
		return SubscriptionInfo{Identity: id, Filter: x.filter, Connected: x.run.connected}, nil
	}
	d.mu.Unlock()
	r, err := s.store.Load(ctx, id)
	switch {
	case errors.Is(err, meta.ErrNotFound):
		return SubscriptionInfo{}, fmt.Errorf("%s: %w", id, ErrNotSubscribed)
	case err != nil:
		return SubscriptionInfo{}, fmt.Errorf("%s: %w", id, err)
	}
	return SubscriptionInfo{Identity: id, Filter: r.Filter}, nil
}

// Cursor does what [Client.Cursor] describes, for the subscription id.
func (s *Server) Cursor(ctx context.Context, id Identity) (event.Cursor, error) {
	d, err := s.destination(id.Destination)
	if err != nil {
		return event.Cursor{}, err
	}
	d.mu.Lock()
	if x := d.subs[id.Client]; x != nil {
		defer d.mu.Unlock()
		return x.whole(nil)
	}
	d.mu.Unlock()
	r, err := s.store.Load(ctx, id)
	if err != nil {
		return event.Cursor{}, fmt.Errorf("%s: %w", id, err)
	}
	return r.Cursor, nil
}

// checkedFilter compiles a filter that DestinationOptions.CheckFilter accepts. It returns nil for one without patterns.
func (d *destination) checkedFilter(ctx context.Context, id Identity, text string) (Matcher, error) {
	patterns := tablefilter.SplitFilter(text)
	if len(patterns) == 0 {
		return nil, nil
	}
	if d.opts.CheckFilter != nil {
		if err := d.opts.CheckFilter(ctx, id, patterns); err != nil {
			return nil, err
		}
	}
	return tablefilter.New(patterns)
}

// keep continues saving a subscription that failed to connect, if it replaced
// one with a pending save.
func (d *destination) keep(x *sub) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.subs[x.id.Client] != nil {
		d.subs[x.id.Client] = x
		d.dirty(x)
	}
}

// subscription returns a subscription that is not connected yet, or replaces the filter
// of one that is. It runs under enter.
func (d *destination) subscription(ctx context.Context, id Identity, filter string, o subscribeOptions) (x *sub, again bool, err error) {
	d.mu.Lock()
	old := d.subs[id.Client]
	if old != nil && old.run.connected {
		defer d.mu.Unlock()
		if old.filter != filter {
			d.dirty(old)
		}
		old.setFilter(filter, o.matcher)
		old.wake()
		return nil, true, nil
	}
	x = newSub(id)
	x.heldBack = d.opts.HeldBack
	x.setFilter(filter, o.matcher)
	beginAt, begun := d.ackedBegin[id.Client]
	delete(d.ackedBegin, id.Client)
	d.mu.Unlock()
	if old != nil { // its last save has failed, and is tried again until this one takes over
		if err := old.run.saving.LockUnless(ctx); err != nil {
			return nil, false, err
		}
		old.run.forgotten = true
		old.run.saving.Unlock()
		d.mu.Lock()
		x.cursor, err = old.whole(nil)
		d.mu.Unlock()
		if err != nil {
			return nil, false, err
		}
		x.nextID, x.skips, x.numbering = old.nextID, old.skips, old.numbering
	} else {
		r, err := d.s.store.Load(ctx, id)
		switch {
		case err == nil:
			x.cursor, x.nextID, x.skips, x.numbering = r.Cursor, r.BatchFloor+1, r.Skips, r.Numbering
		case errors.Is(err, meta.ErrNotFound):
			if x.cursor, x.skips, err = d.firstCursor(ctx); err != nil {
				return nil, false, err // the source's errors say where they come from
			}
		default:
			return nil, false, err // which names the subscription
		}
	}
	x.cut = x.cursor.Last()
	x.cutAt = x.cursor.Ordinal
	x.cutOf = x.cursor.Open
	x.inTransaction = x.cursor.Progress > 0 || begun && beginAt == x.cursor.Ordinal
	x.skipBegin = o.singleBegin && x.inTransaction
	x.floor = x.nextID - 1
	return x, false, nil
}

// firstCursor returns where a new subscription begins, and the destination's skips.
func (d *destination) firstCursor(ctx context.Context) (event.Cursor, []meta.Skip, error) {
	var all []event.Cursor
	var skips []meta.Skip
	consider := func(c event.Cursor, more []meta.Skip) {
		all = append(all, transactionEnd(c))
		for _, k := range more {
			skips = lists.AppendNew(skips, k)
		}
	}
	d.mu.Lock()
	placed := d.placed
	known := make(map[string]bool)
	for name, x := range d.subs {
		known[name] = true
		consider(x.cursor, x.skips)
	}
	d.mu.Unlock()
	ids, err := d.s.store.List(ctx, d.name)
	if err != nil {
		return event.Cursor{}, nil, err
	}
	for _, id := range ids {
		if known[id.Client] {
			continue
		}
		r, err := d.s.store.Load(ctx, id)
		if errors.Is(err, meta.ErrNotFound) {
			continue
		}
		if err != nil {
			return event.Cursor{}, nil, err
		}
		consider(r.Cursor, r.Skips)
	}
	if len(all) > 0 {
		return oldestOf(all, placed), skips, nil
	}
	c, err := d.src.Start(ctx)
	return transactionEnd(c), nil, err
}

// oldestOf returns the cursor with the lowest ordinal. If placed is true, the
// highest ordinals belong to the current source server. Cursors left on other
// servers are then ignored, because reading cannot resume from them.
func oldestOf(all []event.Cursor, placed bool) event.Cursor {
	order := func(a, b event.Cursor) int { return cmp.Compare(a.Ordinal, b.Ordinal) }
	at := slices.MaxFunc(all, order).Position.ServerUUID
	return slices.MinFunc(slices.DeleteFunc(all, func(c event.Cursor) bool {
		other := c.Position.ServerUUID
		return placed && at != "" && other != "" && other != at
	}), order)
}
