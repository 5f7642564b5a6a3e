package snapshotter

import (
	"context"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/internal/tableread"
)

// quietSearch is how long a keyless scan tries to create its read view at a moment
// without changes, which makes the view's binlog position exact.
const quietSearch = time.Second

// scanKeyless reads a whole table from one read view. It cannot resume.
func (t *task) scanKeyless(ctx context.Context, reader Reader) error {
	t.countKeylessScans(1)
	defer t.countKeylessScans(-1)
	t.query.Rows, t.query.Timeout = t.ChunkRows, 0 // the view gives way to DDL instead
	return reader.WithScan(ctx, t.query.After.Position.ServerUUID, func(connections *tableread.Scan) error { return t.scanWith(ctx, connections) })
}

func (t *task) scanWith(ctx context.Context, connections *tableread.Scan) error {
	// The scan cannot outlive its stream, and the next stream may need its connections.
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(t.stream.connected, func() { cancel(errDisconnected) })()
	for begin := time.Now(); ; {
		scan := &keylessScan{task: t}
		w, err := t.startKeyWatch(ctx, func(s *Stream, w *keyWatch) {
			scan.counts = s.keyless.begin(w.table.Fold(s.Caseless), t.request.ID)
		})
		if err != nil {
			return err
		}
		scan.watch = w
		if w.definition == nil {
			err = invalidated("a statement may have changed the table")
		} else {
			err = connections.WithView(ctx, t.query, func(ctx context.Context, view tableread.View) error {
				return scan.run(ctx, view, time.Since(begin) > quietSearch)
			})
		}
		w.close()
		if err != nil || scan.started {
			return err
		}
	}
}

func (j *job) countKeylessScans(n int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.keylessScans += n
}

// keylessScan is one attempt to read a keyless table.
type keylessScan struct {
	*task
	watch  *keyWatch
	counts *rowCounts

	// The stream's goroutine sets these during calls.
	started, done bool
	repeats       repeats // until they are recorded
}

func (k *keylessScan) run(ctx context.Context, view tableread.View, force bool) error {
	err := k.calls.do(ctx, func(s *Stream) error {
		if err := s.await(k.watch, view.High); err != nil {
			return err
		}
		k.watch.close() // from here on, the view's metadata lock keeps DDL out
		k.started = force || k.watch.logged == nil
		if k.started {
			k.counts.phase = firstPass
			k.repeats = k.findRepeats(s)
		}
		return nil
	})
	if err != nil || !k.started {
		return err
	}
	for err == nil && !k.done { // at most twice
		err = k.pass(ctx, view)
	}
	return err
}

// pass reads the view once, and inserts its chunks as fast as the rate limit and the subscriptions allow.
func (k *keylessScan) pass(ctx context.Context, view tableread.View) error {
	ahead := newReadAhead(source.ScanTimeout())
	defer ahead.close()
	err := view.Scan(func(chunk *tableread.Chunk) error {
		defer k.releaseLarge()
		ahead.pause()
		defer ahead.resume(len(chunk.Raw))
		return k.deliverOrKeep(ctx, ahead, chunk)
	})
	for err == nil && !ahead.empty() {
		err = k.waitUntil(ctx, k.mayRead)
		if err == nil {
			err = k.deliverKept(ctx, ahead)
		}
	}
	return err
}

// deliverOrKeep delivers the kept chunks and then this one. If the server needs a read before
// that, it keeps this one too. Without room for it, the rate limit gives way.
func (k *keylessScan) deliverOrKeep(ctx context.Context, ahead *readAhead, chunk *tableread.Chunk) error {
	for {
		overdue := ahead.due()
		if overdue && ahead.keep(chunk) {
			return nil
		}
		var mayDeliver bool
		err := k.waitUntil(ctx, func() bool {
			exceedRate := overdue && !k.storeFull()
			mayDeliver = k.mayRead() || exceedRate
			return mayDeliver || ahead.due() != overdue
		})
		switch {
		case err != nil:
			return err
		case !mayDeliver:
			continue
		case ahead.empty():
			return k.deliver(ctx, chunk)
		}
		if err := k.deliverKept(ctx, ahead); err != nil {
			return err
		}
	}
}

func (k *keylessScan) deliverKept(ctx context.Context, ahead *readAhead) error {
	chunk, err := ahead.take()
	if err != nil {
		return err
	}
	return k.deliver(ctx, chunk)
}

func (k *keylessScan) deliver(ctx context.Context, chunk *tableread.Chunk) error {
	if k.repeats.reason != "" && len(chunk.Ends) > 0 {
		if err := k.saveRepeats(ctx); err != nil {
			return err
		}
	}
	return k.calls.do(ctx, func(s *Stream) error { return k.insertRows(ctx, s, chunk) })
}

// insertRows commits the rows that consumers lack. It runs on the stream's
// goroutine.
func (k *keylessScan) insertRows(ctx context.Context, s *Stream, chunk *tableread.Chunk) error {
	if err := s.awaitTurn(k.watch, chunk.High); err != nil {
		return err
	}
	counts := k.counts
	if counts.phase == discarded {
		return invalidated("a statement changed the table")
	}
	kept, undo, err := counts.filter(chunk)
	if err != nil {
		return err
	}
	read, last := len(chunk.Ends), chunk.End && !counts.needsSecondPass()
	if counts.phase == secondPass {
		read = 0 // the first pass counted them
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	next := k.table.tableState
	if last {
		next.spans = nil
	}
	if err = k.checkCurrent(ctx); err == nil {
		err = k.commit(s, kept, read, next)
	}
	if err != nil {
		undo()
		return err
	}
	k.charge(chunk.Scanned)
	if k.done = last; chunk.End && !last {
		counts.phase = secondPass
		k.log.Info("keyless table changed; counting identical rows", "table", k.table.name.String())
	}
	if last && counts.missed > 0 {
		k.recordRepeats(repeats{"too many rows changed during the snapshot, or their row images were partial", k.clientsOf(k.table.name)})
	}
	return nil
}
