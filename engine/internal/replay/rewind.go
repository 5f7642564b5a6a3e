package replay

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/factory"
	"github.com/binlogmq/binlogmq/internal/retry"
	"github.com/binlogmq/binlogmq/internal/state"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/server"
)

// rewind is a temporary pipeline that runs the second cursor of a [state.Rewind].
type rewind struct {
	id     meta.Identity
	store  *state.Rewind
	gate   *gate
	server *server.Server
	end    event.Position // of the sink's own cursor

	read    event.Position // last transaction end that passed the gate
	arrived atomic.Bool    // the gate has stopped the reader at end
}

// Rewind continues the active rewind of a closed, disconnected sink, and returns
// nil once it has ended. index distinguishes the sink from its siblings.
func (r *Replayer) Rewind(soft, hard context.Context, index int, s *config.Sink, env factory.SinkEnv) error {
	id := state.SinkID(r.Config.Name, s.Name)
	own, err := r.Store.Load(soft, id)
	if err != nil {
		return err
	}
	w := &rewind{id: id, store: state.NewRewind(r.Store, id), end: own.Cursor.Position}
	source, err := r.SinkEnv.Drivers.NewReader(r.Config, factory.SourceState{History: state.NewHistory(w.store, id.Destination), Skips: r.Skips}, r.Log, firstSinkReader+index)
	if err != nil {
		return err
	}
	source.OnLarge(r.Limiter.Track(r.Config.RowFactor()))
	w.gate = &gate{Source: source, limit: -1, closesBefore: w.isAfterEnd}
	w.server = server.New(server.Options{Meta: w.store, Logger: r.Log, SaveInterval: r.Global.Meta.SaveInterval.Value()})
	publisher, err := factory.NewPublisher(r.Global, r.Config, s, w.server.Client(id), source, env)
	if err == nil {
		r.Observe(s.Name, &Parts{source, w.server, publisher.Bridge})
		if err = w.start(soft, r.Destination, publisher); err == nil {
			err = w.publish(soft, hard, publisher.Bridge)
		}
		r.Observe(s.Name, nil)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(hard), saveTimeout)
	defer cancel()
	err = errors.Join(err, w.server.Stop(ctx))
	if publisher != nil {
		if err := publisher.Sink.Close(hard); err != nil && hard.Err() == nil {
			r.Log.Warn("failed to close sink", "destination", id.Destination, "sink", s.Name, "error", err)
		}
	}
	if err != nil {
		return err
	}
	return w.store.End(soft)
}

func (w *rewind) start(ctx context.Context, d *state.Destination, publisher *factory.Publisher) error {
	o := factory.ServerOptions(d.Config)
	o.Prepare = func(ctx context.Context) error { return w.align(ctx, publisher.Bridge.Fingerprint()) }
	if err := w.server.AddDestination(w.id.Destination, w.gate, o); err != nil {
		return err
	}
	if err := w.server.Subscribe(ctx, w.id, factory.Filter(publisher.Config), d.SubscribeOptions()...); err != nil {
		return err
	}
	return w.server.Start(ctx, w.id.Destination)
}

// align starts a new epoch if an interrupted rewind cannot be replayed exactly.
// That can repeat some changes once more, which a rewind's consumers tolerate.
func (w *rewind) align(ctx context.Context, fingerprint string) error {
	record, err := w.store.Load(ctx, w.id)
	if err != nil {
		return err
	}
	c := &record.Cursor
	moved := c.Position.ServerUUID != w.end.ServerUUID && !c.Position.GTIDs.IsEmpty()
	if moved {
		c.Position = event.Position{GTIDs: c.Position.GTIDs, ServerUUID: w.end.ServerUUID}
	}
	w.read = record.Clone().Cursor.Position
	if saved, _ := bridge.ParseState(c.State); !moved && saved != nil && (saved.Clean || saved.Fingerprint == fingerprint) {
		return nil
	}
	if err := state.RestartCursor(c, 0); err != nil {
		return err
	}
	return w.store.Save(ctx, w.id, record)
}

// isAfterEnd reports whether e begins a transaction after the sink's own cursor.
func (w *rewind) isAfterEnd(e *event.Event) bool {
	switch e.Kind {
	case event.End:
		w.read.File, w.read.Offset, w.read.ServerUUID = e.File, e.Next, e.Txn.ServerUUID
		w.read.GTIDs.Add(e.Txn.GTID)
	case event.Begin:
		start := event.Position{File: e.Txn.File, Offset: e.Txn.Start, ServerUUID: e.Txn.ServerUUID}
		w.arrived.Store(w.read.Reached(&w.end) || start.Reached(&w.end))
	}
	return w.arrived.Load()
}

// publish returns nil once everything up to the end is acknowledged.
func (w *rewind) publish(soft, hard context.Context, b *bridge.Bridge) error {
	ctx, cancel := context.WithCancel(soft)
	defer cancel()
	defer context.AfterFunc(hard, func() { _ = b.Drain(hard) })()
	result := make(chan error, 1)
	go func() {
		defer cancel()
		result <- b.Run(ctx)
	}()
	for retry.Sleep(ctx, progressInterval) == nil {
		if w.complete() {
			cancel()
			return <-result
		}
	}
	return cmp.Or(<-result, ctx.Err())
}

func (w *rewind) complete() bool {
	reader := w.gate.Status() // first, so that the ring has all that it reports
	ring := w.server.Status()[0]
	read := event.Position{File: reader.File, Offset: reader.Offset, ServerUUID: reader.ServerUUID}
	// On an idle source, no later transaction closes the gate.
	if len(ring.Subscriptions) == 0 || !w.arrived.Load() && !read.Reached(&w.end) && !ring.Position.Reached(&w.end) {
		return false
	}
	acknowledged := ring.Subscriptions[0].Cursor.Ordinal
	return acknowledged >= w.gate.close(acknowledged)
}
