package encode

import (
	"cmp"
	"errors"
	"slices"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
)

// A replay under saved settings also sends changes that no earlier run reached.
// They must obey the rules that the user has added since (Options.Successor).
// So the saved settings decide only sequences, topics and partitions. The new
// column rules decide content, and the new tables and filters withhold rows; see withhold.go.

var (
	errSecretChanged = errcode.New("the secret of a hashed column changed").WithFix("restore hash_secret until a graceful shutdown")
	errSizeDecides   = errors.New("they change an oversized message, and so the number of its parts")
)

// adoptStubs lets a replay pass a message that the broker rejected for its size,
// if the user has since chosen stubs. A stub takes the place of exactly one
// message, so sequences and partitions stay as they were (I5).
func (e *Encoder) adoptStubs() {
	o, next := &e.o, e.o.Successor
	oneMessage := o.Oversize == StopOversize || o.Oversize == StubOversize
	if oneMessage && next != nil && next.Oversize == StubOversize {
		e.newStubs = o.Oversize != StubOversize || o.MaxMessageBytes != next.MaxMessageBytes
		o.Oversize, o.MaxMessageBytes = StubOversize, next.MaxMessageBytes
	}
}

// StopsForNewStubs reports whether err may come from the successor's stubs, so
// that an earlier run need not have met it.
func (e *Encoder) StopsForNewStubs(err error) bool {
	return e.newStubs && (errors.Is(err, errOversize) || errcode.Of(err) == errcode.SinkLimitUnknown)
}

// replayPlan is the effect of newer settings on one table.
type replayPlan struct {
	previous transform.Columns // under the saved settings
	rekeyed  bool              // previous.Key gives other keys
	reshaped bool              // keys or values may differ
	checks   []tableCheck
}

// mayFail reports whether an encoding error can come from the newer settings.
// Withholding a whole table causes none. r may be nil.
func (r *replayPlan) mayFail() bool {
	return r != nil && (r.reshaped || slices.ContainsFunc(r.checks, func(c tableCheck) bool { return c.current && c.filter != nil }))
}

// bindReplay replaces a plan's column rules with the successor's.
func (p *planner) bindReplay(pl *plan) (err error) {
	if p.sampling {
		return nil
	}
	t, r := pl.keyed, replayPlan{previous: pl.columns}
	if r.checks, err = p.withholding.checksFor(t, p.earlierFilters); err != nil {
		return err
	}
	switch {
	case r.previous.Key.LacksSecret(), p.c.successor == nil && r.previous.Value.LacksSecret():
		return errSecretChanged
	case p.c.successorPublishes(t):
		if pl.columns, err = p.c.successor.Columns(t, pl.key, pl.routing); err != nil {
			return err
		}
		r.rekeyed = !r.previous.Key.Same(pl.columns.Key, pl.key)
		r.reshaped = r.rekeyed || !r.previous.Value.Same(pl.columns.Value, allColumns(t))
	}
	if r.reshaped || len(r.checks) > 0 {
		pl.replay = &r
	}
	return nil
}

// shapeReplay applies the newer settings to o, whose key was previousKey.
func (x *Writer) shapeReplay(o *outgoing, previousKey []byte) error {
	source, replay := o.r, o.p.replay
	if err := x.applyChecks(o); err != nil {
		return err
	}
	splits := x.o.Oversize == SplitOversize || x.o.Oversize == DeadLetterOversize
	unchanged := !replay.reshaped && o.r == source
	if !splits || unchanged {
		return nil
	}
	// The message must fit under both settings, or its number of parts could differ.
	o.mustFit = true
	var err error
	if replay.previous.Value != nil {
		if source, err = replay.previous.Value.Row(source, &x.buffers.projection); err != nil {
			return err
		}
	}
	value, err := x.appendValue(nil, source, o.p)
	if err != nil {
		return err
	}
	previous := *o
	previous.key = previousKey
	if replay.rekeyed && o.link.Name != "" && o.e.Snapshot() == nil {
		other := &x.old
		if o.link.Name == x.c.newKeyHeader {
			other = &x.new
		}
		if previous.link.Value, err = x.appendKey(cmp.Or(o.p.linkCodec, o.p.codec), nil, other, o.p.key, replay.previous.Key); err != nil {
			return err
		}
	}
	size := x.measure(&previous, o.to, noValue, o.sub, sink.Header{}) + len(value)
	if o.to.limit > 0 && size > o.to.limit {
		return errSizeDecides
	}
	return nil
}

// replayConflict marks a stop as caused by newer settings. Unlike other stops,
// it does not prove that earlier runs ended at the same change.
func replayConflict(err error) error {
	cause, ok := errors.AsType[*StopError](err)
	if !ok {
		return err
	}
	return &StopError{Table: cause.Table, Position: cause.Position, txn: cause.txn,
		Err: errcode.SinkReplayConflict.Errorf("the replay after a crash cannot apply the new rules: %w", cause.Err).WithFix(cause.Fix)}
}
