package repair

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/internal/lib/cancelable"
)

// sinkWorker owns the goroutines that watch and scan the tables of one sink.
type sinkWorker struct {
	watcher atomic.Pointer[watcher]

	topicLock cancelable.Mutex // keeps observations in order, also across a reload

	stopWatching, stopScanning func()
}

func startSinkWorker(ctx context.Context, j *job) *sinkWorker {
	w := &sinkWorker{topicLock: cancelable.NewMutex(), stopWatching: func() {}}
	w.watch(ctx, j)
	w.stopScanning = start(ctx, newSchedule(w, false).run, newSchedule(w, true).run)
	return w
}

// current returns the watcher with the latest settings.
func (w *sinkWorker) current() *watcher { return w.watcher.Load() }

// watch replaces the watcher.
func (w *sinkWorker) watch(ctx context.Context, j *job) {
	w.stopWatching()
	next := &watcher{job: j, topicLock: w.topicLock}
	w.watcher.Store(next)
	w.stopWatching = start(ctx, next.watchSource, next.watchTopics, next.watchSettings, next.watchErasure)
}

func (w *sinkWorker) stop() {
	w.stopScanning()
	w.stopWatching()
}

// start runs each task in a goroutine. stop cancels them, and waits for their end.
func start(ctx context.Context, tasks ...func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	for _, task := range tasks {
		running.Go(func() { task(ctx) })
	}
	return func() {
		cancel()
		running.Wait()
	}
}
