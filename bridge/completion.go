package bridge

import (
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/internal/lib/bugs"
	"github.com/binlogmq/binlogmq/internal/lib/wake"
	"github.com/binlogmq/binlogmq/sink"
)

// slab is a group of messages published in one call. It owns its messages and is
// reused only after all of them are done.
type slab struct {
	encode.Slab
	size  int64 // bytes of memory, as the window counts them
	small bool  // taken from smallSlabs

	task   *task
	left   atomic.Int64 // messages not done
	failed atomic.Bool
}

// Slabs are kept in two sizes, so that a single row does not hold the memory of a thousand.
var smallSlabs, largeSlabs sync.Pool

const (
	smallRaw  = 2 << 10  // tasks up to this size get a small slab
	smallSlab = 32 << 10 // maximum memory of a small slab
	largeSlab = 2 << 20  // maximum memory of any reused slab
)

// runDone records the outcome of some messages. It neither blocks nor calls
// the sink.
func (s *slab) runDone(run sink.Run, err error) {
	if err != nil {
		s.failed.Store(true)
		s.task.session.messageFailed(run.First, err)
	}
	s.drop(int64(run.Len))
}

// drop releases n messages that are done or that the sink never accepted.
func (s *slab) drop(n int64) {
	switch left := s.left.Add(-n); {
	case left == 0:
		s.task.slabDone(s)
	case left < 0:
		bug(slog.Default(), fmt.Errorf("%w: more messages done than the slab has", errTracker))
	}
}

// takeSlab returns an empty slab from a pool.
func takeSlab(small bool) *slab {
	pool := &largeSlabs
	if small {
		pool = &smallSlabs
	}
	s, ok := pool.Get().(*slab)
	if !ok {
		s = new(slab)
		s.OnDone = s.runDone
		if !small {
			s.Preallocate()
		}
	}
	s.small = small
	s.Reset()
	return s
}

func (s *slab) recycle() {
	s.task, s.size = nil, 0
	s.failed.Store(false)
	switch m := s.Memory(); {
	case s.small && m <= smallSlab:
		smallSlabs.Put(s)
	case m <= largeSlab: // do not retain the buffer of a huge row
		largeSlabs.Put(s)
	}
}

// task is one piece of encoding work: consecutive events of one batch. An event never
// spans tasks, but its messages may span slabs.
type task struct {
	session  *session
	ticket   int64 // of its batch in the batch tracker
	trace    *batchTrace
	parts    []encode.Part
	raw      int64
	mayOmit  bool  // see encode.Part.MayOmit
	reported bool  // see encode.Result
	err      error // why encoding ended; set before the nil in out
	ended    bool  // like Slab.Ended, but after the last slab; set before the nil in out

	claimed atomic.Bool  // a goroutine is encoding the task
	out     chan *slab   // a worker's output, terminated by nil; a task without out only carries err
	left    atomic.Int64 // slabs not done, plus one until the last is published
	failed  atomic.Bool
}

// claim reports whether the caller is the one to encode c.
func (c *task) claim() bool { return !c.claimed.Swap(true) }

// slabDone records that all messages of s are done.
func (c *task) slabDone(s *slab) {
	se, size := c.session, s.size
	if s.failed.Load() {
		c.failed.Store(true)
	} else {
		se.b.stats.messages.Add(int64(s.Len()))
		se.b.stats.bytes.Add(s.Payload())
	}
	s.recycle()
	se.encoded.Add(-size)
	c.drop() // first, so that the batch tracker is current when outstanding reaches 0
	if se.outstanding.Add(-1) == 0 {
		wake.Up(se.idle)
	}
	wake.Up(se.room)
}

// drop releases the reference held by one slab or by the publisher.
func (c *task) drop() {
	switch left := c.left.Add(-1); {
	case left == 0:
		se, ticket, ok := c.session, c.ticket, !c.failed.Load()
		clear(c.parts)
		c.parts, c.err, c.ended = c.parts[:0], nil, false
		c.failed.Store(false)
		se.tasks.Put(c)
		se.taskDone(ticket, ok)
	case left < 0:
		bug(c.session.b.o.Logger, fmt.Errorf("%w: more slabs done than the chunk has", errTracker))
	}
}

// bug logs and counts a violated accounting rule. Tests make it panic.
var bug = bugs.Report
