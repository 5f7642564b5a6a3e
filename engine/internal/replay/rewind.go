package replay

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/control/factory"
	"github.com/binlogmq/binlogmq/internal/control/state"
	"github.com/binlogmq/binlogmq/server"
)

// Rewind runs the second cursor of a [state.Rewind] up to the sink's own. The caller
// then ends the rewind.
func (r *Replayer) Rewind(job Job) error {
	id := state.SinkID(r.Config.Name, job.Config.Name)
	own, err := r.Store.Load(job.Soft, id)
	if err != nil {
		return err
	}
	w := &rewind{store: state.NewRewind(r.Store, id), end: own.Cursor.Position}
	if w.pipeline, err = r.open(job, r.Config, factory.SourceState{History: state.NewHistory(w.store, id.Destination), Skips: r.Skips, Selector: r.Selector, Drift: job.Env.Drift}, w.store); err != nil {
		return err
	}
	w.gate.closesBefore, w.gate.hides = w.isAfterEnd, w.isUnpublished
	publisher, err := factory.NewPublisher(r.Global, r.Config, job.Config, w.server.Client(id), w.gate.Source, job.Env)
	if err == nil {
		w.sink, w.bridge = publisher.Sink, publisher.Bridge
		err = w.align(job.Soft)
	}
	var stopped error
	if err == nil {
		stopped, err = w.publish(factory.Filter(job.Config), w.complete, nil)
	}
	if _, reading := errors.AsType[*server.DestinationError](stopped); reading {
		if c, _ := w.server.Cursor(job.Soft, id); c.Position.Reached(&w.end) {
			stopped = nil // it concerns what comes after the rewind
		} else if errors.Is(stopped, event.ErrNoPosition) && w.failedOver(job.Soft) {
			stopped = event.ErrAnotherServer
		}
	}
	return errors.Join(w.ownError(cmp.Or(stopped, err)), w.close())
}

type rewind struct {
	*pipeline
	store *state.Rewind
	end   event.Position // of the sink's own cursor

	aligned string         // the server that align has seen
	read    event.Position // last transaction end that passed the gate
	arrived atomic.Bool    // the gate has let the reader reach end
}

// align starts a new epoch if an interrupted rewind cannot be replayed exactly.
// That can repeat some changes once more, which a rewind's consumers tolerate.
func (w *rewind) align(ctx context.Context) error {
	record, err := w.store.Load(ctx, w.id)
	if err != nil {
		return err
	}
	now, err := w.gate.End(ctx)
	if err != nil {
		return err
	}
	c := &record.Cursor
	w.aligned = now.ServerUUID
	if w.end.ServerUUID == now.ServerUUID {
		// After a reset of the binlog, the rewind would wait for an end that no longer exists.
		if _, err := w.gate.CheckPosition(ctx, w.end); errors.Is(err, event.ErrNoPosition) {
			return err
		}
	}
	if w.end.GTIDs.IsEmpty() && w.end.ServerUUID != now.ServerUUID {
		if w.end, err = w.gate.Translate(ctx, event.Cursor{Position: w.end}); err != nil {
			return err
		}
	}
	moved := c.Position.ServerUUID != now.ServerUUID
	switch {
	case !moved:
	case !c.Position.GTIDs.IsEmpty():
		c.Position = event.Position{GTIDs: c.Position.GTIDs, ServerUUID: now.ServerUUID}
	case w.end.GTIDs.IsEmpty():
		c.Position, err = w.gate.Translate(ctx, event.Cursor{Position: c.Position})
	default: // it is before the very first transaction
		c.Position, err = w.gate.Earliest(ctx)
	}
	if err != nil {
		return err
	}
	w.read = record.Clone().Cursor.Position
	w.arrived.Store(w.read.Reached(&w.end))
	if saved, _ := bridge.ParseState(c.State); !moved && saved != nil && (saved.Clean && c.Progress == 0 || saved.Fingerprint == w.bridge.Fingerprint()) {
		return nil
	}
	if err := state.RestartCursor(c, 0); err != nil {
		return err
	}
	return w.store.Save(ctx, w.id, record)
}

// failedOver reports whether align would continue on another server now. A reader at
// the start of the binlog has no GTIDs with which to follow a failover by itself.
func (w *rewind) failedOver(ctx context.Context) bool {
	now, err := w.gate.End(ctx)
	return err == nil && now.ServerUUID != w.aligned && !w.end.GTIDs.IsEmpty()
}

// isAfterEnd reports whether e begins a transaction after the sink's own cursor.
func (w *rewind) isAfterEnd(e *event.Event) bool {
	switch e.Kind {
	case event.End:
		w.read.Advance(e)
	case event.Begin:
		start := event.Position{File: e.Txn.File, Offset: e.Txn.Start, ServerUUID: e.Txn.ServerUUID}
		w.arrived.Store(w.read.Reached(&w.end) || start.Reached(&w.end))
		return w.arrived.Load()
	}
	return false
}

// isUnpublished reports whether the sink's own cursor has yet to publish t. After a
// failover, such a transaction can precede some that it has published.
func (w *rewind) isUnpublished(t *event.Txn) bool {
	return !w.end.ByFile && !w.end.GTIDs.IsEmpty() && !t.GTID.IsZero() && !w.end.GTIDs.Contains(t.GTID)
}

func (w *rewind) complete(now progress) (bool, error) {
	// On an idle source, no later transaction closes the gate.
	if !w.arrived.Load() && !now.reached(&w.end) {
		return false, nil
	}
	acknowledged := now.cursor().Ordinal
	return acknowledged >= w.gate.close(acknowledged), nil
}
