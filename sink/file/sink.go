package file

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
	"github.com/binlogmq/binlogmq/internal/lib/finding"
	"github.com/binlogmq/binlogmq/internal/lib/wake"
	"github.com/binlogmq/binlogmq/sink"
)

const (
	maxMessages = 10_000 // unconfirmed

	groupBytes = 1 << 20 // written with one call, and synced once
	firstRetry = 100 * time.Millisecond
	lastRetry  = 5 * time.Second
)

// Options configure a Sink.
type Options struct {
	config.File // validated, and with its defaults
	sink.Env

	// Probe only tests the output, without locking or truncating it. Such a sink must not publish.
	Probe bool

	// Stdout, if set, replaces standard output for the path "-". It receives whole
	// lines. The sink never closes it and cannot interrupt a blocked Write.
	Stdout io.Writer

	maxMessages int64 // only tests set it
}

// ErrInUse is wrapped by the error of New if another sink has locked the file.
var ErrInUse = errors.New("in use by another process or sink")

var errClosed = errors.New("file: the sink is closed")

// item is an accepted message whose line waits.
type item struct {
	m    sink.Ref
	size int64
	end  int // of its line in the buffer
}

// Sink appends lines to one file. It implements sink.Sink.
type Sink struct {
	opt     Options
	retries atomic.Int64
	piping  atomic.Bool // a write waits for the program that reads the output

	mu      sync.Mutex
	change  chan struct{} // closed and replaced when something waited for may have come
	lines   []byte        // of items, not yet taken by the writer
	items   []item
	msgs    int64 // accepted and not done
	bytes   int64
	err     error  // why the session takes nothing
	broken  bool   // the output failed, so it must be opened again
	health  error  // what the writer waits for
	closed  bool   // permanently
	partial []byte // rest of a line that is half out, in a pipe, by an older session
	kick    chan struct{}
	stop    context.CancelFunc // ends the writer
	gone    chan struct{}      // closed when the writer has ended

	out         *output // the writer's until gone is closed
	closeOutput sync.Once
}

var _ sink.Sink = (*Sink)(nil)

// New opens and locks the output and removes a partial last line.
func New(o Options) (*Sink, error) {
	o.maxMessages = cmp.Or(o.maxMessages, maxMessages)
	out, err := openOutput(&o)
	if err != nil {
		return nil, err
	}
	s := &Sink{opt: o, out: out, change: make(chan struct{})}
	s.begin()
	return s, nil
}

// begin starts the writer of a new session. Nothing is held.
func (s *Sink) begin() {
	ctx, cancel := context.WithCancel(context.Background())
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err, s.health, s.broken = nil, nil, false
	s.lines, s.items = nil, nil
	s.kick, s.stop, s.gone = make(chan struct{}, 1), cancel, make(chan struct{})
	go s.write(ctx, s.out, s.kick, s.gone)
}

// notify wakes all waiters. s.mu is held.
func (s *Sink) notify() {
	close(s.change)
	s.change = make(chan struct{})
}

// await waits for f to become true, looking after each change; f runs with s.mu
// held, which is held on return too.
func (s *Sink) await(ctx context.Context, f func() bool) error {
	for !f() {
		change := s.change
		s.mu.Unlock()
		select {
		case <-change:
			s.mu.Lock()
		case <-ctx.Done():
			s.mu.Lock()
			return ctx.Err()
		}
	}
	return nil
}

// Partitions implements sink.Sink. Every topic has one partition.
func (s *Sink) Partitions(ctx context.Context, topic string) (int32, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return 0, errClosed
	}
	return 1, nil
}

// Publish implements sink.Sink.
func (s *Sink) Publish(ctx context.Context, slab *sink.Slab) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var view sink.Message
	count := slab.Len()
	for i := range count {
		m := slab.At(i).Decode(&view)
		size := int64(slab.At(i).Size())
		if s.full(size) {
			s.wakeWriter()
			if err := s.await(ctx, func() bool { return s.err != nil || !s.full(size) }); err != nil {
				return i, err
			}
		}
		if s.err != nil {
			return i, s.err
		}
		if err := ctx.Err(); err != nil {
			return i, err
		}
		if size > groupBytes {
			s.lines = jsonwrite.Reserve(s.lines, int(size)+len(m.Topic)) // I9: allocate large messages once
		}
		if s.opt.ValuesOnly {
			s.lines = appendValue(s.lines, m)
		} else {
			s.lines = appendLine(s.lines, m)
		}
		s.items = append(s.items, item{slab.At(i), size, len(s.lines)})
		s.msgs++
		s.bytes += size
	}
	s.wakeWriter()
	return count, nil
}

// full reports whether n more bytes would exceed the bound (I9). s.mu is held.
func (s *Sink) full(n int64) bool {
	return s.msgs > 0 && (s.msgs >= s.opt.maxMessages || s.bytes+n > s.opt.Window)
}

// wakeWriter signals that lines are waiting. s.mu is held.
func (s *Sink) wakeWriter() { wake.Up(s.kick) }

func (s *Sink) setHealth(err error) {
	s.mu.Lock()
	before := s.health
	s.health = err
	s.mu.Unlock()
	switch {
	case err != nil && before == nil:
		s.opt.Logger.Warn("file: sink unhealthy", "error", err)
	case err == nil && before != nil:
		s.opt.Logger.Info("file: sink recovered", "previous_error", before)
	}
}

// fail ends the session and gives up what it holds; the writer does so with
// what it has taken.
func (s *Sink) fail(err error) {
	s.opt.Logger.Warn("file: session failed", "error", err)
	s.mu.Lock()
	s.broken = true
	s.mu.Unlock()
	s.abandon(err)
}

// abandon ends the session and reports what the writer has not taken as done with err.
func (s *Sink) abandon(err error) {
	s.mu.Lock()
	s.err = cmp.Or(s.err, err)
	items := s.items
	s.items, s.lines = nil, nil
	stop := s.stop
	s.notify()
	s.mu.Unlock()
	stop()
	s.finish(items, err)
}

// finish reports items as done.
func (s *Sink) finish(items []item, err error) {
	bytes := int64(0)
	done := sink.Completion{Err: err}
	for i := range items {
		bytes += items[i].size
		done.Add(items[i].m)
		items[i].m = sink.Ref{}
	}
	done.Flush()
	s.mu.Lock()
	s.msgs -= int64(len(items))
	s.bytes -= bytes
	s.notify()
	s.mu.Unlock()
}

// Flush implements sink.Sink.
func (s *Sink) Flush(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wakeWriter()
	return s.await(ctx, func() bool { return s.msgs == 0 })
}

// end ends the session and waits for the writer.
func (s *Sink) end(ctx context.Context, err error) error {
	s.abandon(err)
	s.mu.Lock()
	gone := s.gone
	s.mu.Unlock()
	select {
	case <-gone:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("file: %s is still being written to: %w", s.opt.Path, ctx.Err())
	}
}

// Reset implements sink.Sink. It waits for a write in progress. If ctx ends
// first, the session stays ended and Reset must be called again.
func (s *Sink) Reset(ctx context.Context) error {
	s.mu.Lock()
	closed := s.closed
	s.mu.Unlock()
	if closed {
		return errClosed
	}
	if err := s.end(ctx, sink.ErrReset); err != nil {
		return err
	}
	s.retries.Add(1)
	if s.broken && s.out.regular {
		s.out.close(true)
		out, err := openOutput(&s.opt)
		if err != nil {
			return err
		}
		s.out = out
	} else {
		_ = s.out.f.SetWriteDeadline(time.Time{}) // a reader of the pipe must see no end
	}
	s.begin()
	return nil
}

// Close implements sink.Sink. If ctx ends before the writer does, the output is closed later,
// and another Close waits again. Standard output that blocks cannot be interrupted.
func (s *Sink) Close(ctx context.Context) error {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	if err := s.end(ctx, sink.ErrReset); err != nil {
		go func() { _ = s.Close(context.WithoutCancel(ctx)) }() // the file's lock would keep out the next sink
		return err
	}
	s.closeOutput.Do(func() { s.out.close(s.broken) })
	return nil
}

// Status implements sink.Sink.
func (s *Sink) Status() sink.Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := sink.Status{Err: s.err, InFlight: s.msgs, Bytes: s.bytes, Retries: s.retries.Load(), Waiting: s.piping.Load()}
	st.Err = cmp.Or(st.Err, s.health)
	if s.closed {
		st.Err = errClosed
	}
	return st
}

// Check reports the current error of the output, if any.
func (s *Sink) Check(context.Context, ...string) []sink.Finding {
	if st := s.Status(); st.Err != nil {
		return []sink.Finding{finding.FromError(sink.SeverityError, s.opt.Path, st.Err)}
	}
	return nil
}
