package repair

import (
	"context"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/parentkeys"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/internal/lib/wake"
)

// Cascades repairs the rows that referred to a destination's parent keys. It is safe for
// concurrent use.
type Cascades struct {
	keys  *parentkeys.Store
	added chan struct{} // there is a new worker

	mu      sync.Mutex
	workers map[workerID]*cascadeWorker
}

// workerID gives moved rows a worker of their own, so that their pauses hold up no cascade.
type workerID struct {
	sink string
	kind parentkeys.Kind
}

// NewCascades returns a Cascades that repairs keys once it runs.
func NewCascades(keys *parentkeys.Store) *Cascades {
	return &Cascades{keys: keys, added: make(chan struct{}, 1), workers: map[workerID]*cascadeWorker{}}
}

// worker returns a worker, which Run starts if it is new.
func (c *Cascades) worker(id workerID) *cascadeWorker {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.workers[id] == nil {
		c.workers[id] = &cascadeWorker{workerID: id, keys: c.keys, locked: map[tablename.Name]bool{}, flushes: make(chan flushRequest), kept: make(chan struct{}, 1)}
		wake.Up(c.added)
	}
	return c.workers[id]
}

// Keep is state.DriftRecorder.Keep.
func (c *Cascades) Keep(sink string, e event.Drift) bool {
	kept := c.keys.Keep(sink, e)
	for _, w := range c.busyWorkers(sink) {
		wake.Up(w.kept)
	}
	return kept
}

// busyWorkers returns those of a sink for which keys wait.
func (c *Cascades) busyWorkers(sink string) (workers []*cascadeWorker) {
	for kind := range parentkeys.Kinds {
		if _, waiting := c.keys.Oldest(sink, kind); waiting {
			workers = append(workers, c.worker(workerID{sink, kind}))
		}
	}
	return workers
}

// flushRequest asks a worker to repair the cascades that were read before a time.
type flushRequest struct {
	before  time.Time
	matters func(schema, table string) bool
	done    chan error
}

// Flush is Repairer.FlushCascades. ctx must end with that of Run.
func (c *Cascades) Flush(ctx context.Context, sink string, matters func(schema, table string) bool) error {
	request := flushRequest{time.Now(), matters, make(chan error, 1)}
	for _, w := range c.busyWorkers(sink) {
		if w.kind == parentkeys.MovedRows && !c.keys.HasSharedKeys(sink, matters) {
			continue
		}
		if err := w.await(ctx, request); err != nil {
			return err
		}
	}
	return nil
}

func (w *cascadeWorker) await(ctx context.Context, request flushRequest) error {
	select {
	case w.flushes <- request:
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case err := <-request.done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Run works until ctx ends, with a goroutine for each worker that has had keys.
func (c *Cascades) Run(ctx context.Context, r *Repairer) {
	var running sync.WaitGroup
	defer running.Wait()
	_, d := r.Host.Settings()
	for _, s := range d.Sinks {
		c.busyWorkers(s.Name) // for the keys of an earlier run
	}
	for {
		select {
		case <-c.added:
		case <-ctx.Done():
			return
		}
		c.mu.Lock()
		for _, w := range c.workers {
			if w.repairer == nil {
				w.repairer = r
				running.Go(func() { w.run(ctx) })
			}
		}
		c.mu.Unlock()
	}
}
