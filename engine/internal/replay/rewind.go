package replay

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/server"
)

// Rewind runs the second cursor of a [state.Rewind] up to the sink's own. The caller
// then ends the rewind.
func (r *Replayer) Rewind(job Job, step recovery.Rewind) (err error) {
	id := state.SinkID(r.Config.Name, job.Config.Name)
	store := state.NewRewind(r.Store, id)
	w := &rewind{end: step.Until, read: step.From, source: step.Server}
	w.arrived.Store(w.read.Reached(&w.end))
	shared := factory.SourceState{
		History: state.NewHistory(store, id.Destination), Skips: r.Skips,
		Selector: r.Selector, ReplicaSeed: r.ReplicaSeed,
	}
	if w.pipeline, err = r.open(job, r.Config, shared, store); err != nil {
		return err
	}
	w.barrier.closesBefore, w.barrier.hides = w.isAfterEnd, w.isUnpublished
	if job.Config.File == nil && job.Config.AutoRepair != nil {
		w.barrier.beforePut = w.voidProofs
	} else if job.Config.File == nil {
		r.Log.Warn("a rewind can undo repairs and bring back rows that cascades deleted", "destination", id.Destination, "sink", job.Config.Name,
			"hint", "if the topics must equal their tables, compare them afterwards with: binlogmq verify")
	}
	publisher, err := factory.NewPublisher(r.Global, r.Config, job.Config, job.Guarded(w.server.Client(id)), w.barrier.Source, job.Env)
	var stopped error
	if err == nil {
		w.sink, w.bridge = publisher.Sink, publisher.Bridge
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
	source string         // the server that the rewind was planned for
	end    event.Position // of the sink's own cursor

	read    event.Position // last transaction end that passed the barrier
	arrived atomic.Bool    // the barrier has let the reader reach end

	repeated sync.Map // has the tablename.Ref of each table that it has read changes of
}

// voidProofs ends the proofs of the tables whose changes are about to be repeated (I17). Once is
// enough, because no comparison begins during a rewind.
func (w *rewind) voidProofs(ctx context.Context, events []*event.Event) error {
	s := w.Job.Config
	for _, e := range events {
		if e.Kind != event.Rows || e.Table == nil {
			continue
		}
		name := e.Table.Ref()
		if _, seen := w.repeated.LoadOrStore(name, nil); !seen && factory.MatchTables(s.Tables, state.WithoutOutboxes(s))(name) {
			w.Drifts.Apply(drift.Rewound{Table: drift.TableOf(s.Name, name.Name)})
		}
	}
	return w.Drifts.Save(ctx)
}

// failedOver reports whether the rewind would continue on another server now. A reader at
// the start of the binlog has no GTIDs with which to follow a failover by itself.
func (w *rewind) failedOver(ctx context.Context) bool {
	now, err := w.barrier.End(ctx)
	return err == nil && now.ServerUUID != w.source && !w.end.GTIDs.IsEmpty()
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
	// On an idle source, no later transaction closes the barrier.
	if !w.arrived.Load() && !now.reached(&w.end) {
		return false, nil
	}
	acknowledged := now.cursor().Ordinal
	return acknowledged >= w.barrier.close(acknowledged), nil
}
