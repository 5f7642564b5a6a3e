package bridge

import (
	"time"

	"github.com/binlogmq/binlogmq/bridge/encode"
)

// taskEncoder encodes tasks into pooled slabs. It is used by one goroutine,
// and is the encode.Output of its writer.
type taskEncoder struct {
	writer *encode.Writer
	yield  func(*slab) bool // always takes ownership of a finished slab; returns false to stop

	task    *task
	slab    *slab     // being filled
	started time.Time // of slab, if traced
}

// encode passes all messages of c to yield, slab by slab.
func (x *taskEncoder) encode(c *task) error {
	x.task = c
	result, err := x.writer.Write(c.parts, x)
	if x.slab != nil {
		x.slab.recycle()
	}
	x.task, x.slab = nil, nil
	c.ended = result.Ended
	c.reported = result.Reported
	if err != nil {
		return held(err, result.Failed)
	}
	return nil
}

// Next implements encode.Output.
func (x *taskEncoder) Next() *encode.Slab {
	x.started = x.task.trace.now()
	x.slab = takeSlab(x.task.raw <= smallRaw)
	return &x.slab.Slab
}

// Emit implements encode.Output.
func (x *taskEncoder) Emit() bool {
	s := x.slab
	x.slab = nil
	x.task.trace.step("encode", x.started)
	s.size = s.Memory()
	x.task.session.encoded.Add(s.size) // I9: encoded data counts toward the memory limit
	return x.yield(s)
}
