package sink

import (
	"fmt"
	"iter"
	"log/slog"

	"github.com/binlogmq/binlogmq/internal/lib/bugs"
)

// Run is one or more messages of a slab that are done together. They need not be adjacent.
type Run struct {
	First Ref
	Len   int
}

// All yields the messages in the order of their completion.
func (r Run) All() iter.Seq[Ref] {
	return func(yield func(Ref) bool) {
		m := r.First
		for range r.Len {
			next := int(m.slab.next[m.index]) // read first: after the last message, the slab may be reused
			if !yield(m) {
				return
			}
			m.index = next
		}
	}
}

// Completion reports one outcome for many messages, with one call of OnDone for each run.
// Only the sink that accepted the messages uses it: it calls Add for each, and then Flush.
//
// A run is a list in Slab.next, which also shows whether a message is done already. If a lane
// completes messages 0 and 2 of three, next is {2, notDone, 2}. No lock is needed, because
// each message has its own element, and one goroutine completes it.
type Completion struct {
	Err error // nil if the broker has persisted the messages

	run  Run
	last int // the index of the run's last message
}

// notDone is in Slab.next for a message that was not added to a run.
const notDone = -1

// OnSecondCompletion is called when a message is completed twice, which is a
// bug. By default it logs and counts the error. Set it before any sink runs.
var OnSecondCompletion = func(m *Message) {
	bugs.Report(slog.Default(), fmt.Errorf("message %d of topic %s completed twice", m.Sequence, m.Topic))
}

// Add completes m, at the latest in Flush. The caller must not use m afterwards.
func (c *Completion) Add(m Ref) {
	next := m.slab.next
	if m.index >= len(next) { // its slab has been reused since
		OnSecondCompletion(new(Message))
		return
	}
	if next[m.index] != notDone {
		OnSecondCompletion(m.Decode(new(Message)))
		return
	}
	if m.slab == c.run.First.slab {
		next[c.last] = int32(m.index)
	} else {
		c.Flush()
		c.run.First = m
	}
	next[m.index] = int32(m.index)
	c.last = m.index
	c.run.Len++
}

// Flush reports the messages that are not yet reported.
func (c *Completion) Flush() {
	run := c.run
	c.run = Run{}
	if run.Len > 0 {
		run.First.slab.OnDone(run, c.Err)
	}
}

// Done completes m alone.
func (m Ref) Done(err error) {
	c := Completion{Err: err}
	c.Add(m)
	c.Flush()
}
