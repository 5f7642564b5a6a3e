package bridge

import (
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/bridge/encode"
)

// batchTracker tracks completed tasks to determine which batches can be
// acknowledged. It is a pure state machine without I/O, clock or lock. Its
// owner serializes calls.
//
// Batches are opened in delivery order. All tasks of a batch are added before
// it is sealed, and each completes exactly once. A failed task fails its
// batch. Neither that batch nor any later one becomes ready.
type batchTracker struct {
	open  []entry // a queue: open[head:] are the batches not yet acknowledged, oldest first
	head  int
	base  int64 // ticket of open[head]
	bytes int64 // weights of the open batches
}

// entry is a delivered, unacknowledged batch.
type entry struct {
	batch  int64 // the server's batch id
	weight int64 // bytes that its events occupy
	mark   int64 // sink mark after the last message; 0 if there is none or the sink is stateless
	last   int64 // highest ordinal in the batch; 0 if none
	left   int   // tasks added and not done
	sealed bool  // no task follows
	failed bool

	counts  *encode.TransactionCounts // of the transaction that is open after the batch
	counted bool                      // counts is set; a batch without tasks changes none
}

// errTracker indicates a bug: a layer reported a completion twice, or for
// unknown work.
var errTracker = errors.New("bridge: ledger out of step (a bug)")

// begin opens a batch and returns its ticket: tickets count up by one.
func (l *batchTracker) begin(batch, weight, last int64) int64 {
	if l.head > 64 && l.head*2 > len(l.open) {
		n := copy(l.open, l.open[l.head:])
		l.open = l.open[:n]
		l.head = 0
	}
	l.open = append(l.open, entry{batch: batch, weight: weight, last: last})
	l.bytes += weight
	return l.base + int64(len(l.open)-l.head) - 1
}

func (l *batchTracker) at(ticket int64) (*entry, error) {
	i := ticket - l.base
	if i < 0 || i >= int64(len(l.open)-l.head) {
		return nil, fmt.Errorf("%w: no open batch has ticket %d", errTracker, ticket)
	}
	return &l.open[l.head+int(i)], nil
}

// add adds one task to the batch.
func (l *batchTracker) add(ticket int64) error {
	e, err := l.at(ticket)
	if err != nil {
		return err
	}
	if e.sealed {
		return fmt.Errorf("%w: chunk added to sealed batch %d", errTracker, e.batch)
	}
	e.left++
	return nil
}

// seal records that all tasks of the batch have been added.
func (l *batchTracker) seal(ticket int64) error {
	e, err := l.at(ticket)
	if err != nil {
		return err
	}
	if e.sealed {
		return fmt.Errorf("%w: batch %d sealed twice", errTracker, e.batch)
	}
	e.sealed = true
	return nil
}

// done records that one task of the batch was fully confirmed or failed.
func (l *batchTracker) done(ticket int64, ok bool) error {
	e, err := l.at(ticket)
	if err != nil {
		return err
	}
	if e.left == 0 {
		return fmt.Errorf("%w: more chunks of batch %d done than it has", errTracker, e.batch)
	}
	e.left--
	if !ok {
		e.failed = true
	}
	return nil
}

// mark records the sink's mark after the batch's published messages.
func (l *batchTracker) mark(ticket, mark int64) error {
	e, err := l.at(ticket)
	if err != nil {
		return err
	}
	if e.left == 0 || mark < e.mark {
		return fmt.Errorf("%w: batch %d marked after its end, or backward", errTracker, e.batch)
	}
	e.mark = mark
	return nil
}

// count records the open transaction after the batch's published messages.
func (l *batchTracker) count(ticket int64, counts *encode.TransactionCounts) error {
	e, err := l.at(ticket)
	if err == nil {
		e.counts, e.counted = counts, true
	}
	return err
}

// frontCounts returns the open transaction after the oldest batch, given that before it.
func (l *batchTracker) frontCounts(before *encode.TransactionCounts) *encode.TransactionCounts {
	if e := &l.open[l.head]; e.counted {
		return e.counts
	}
	return before
}

// front returns the mark of the oldest batch.
func (l *batchTracker) front() int64 { return l.open[l.head].mark }

// ready returns the oldest batch if it is complete: the only one that may be
// acknowledged now.
func (l *batchTracker) ready() (batch, last int64, ok bool) {
	if l.head == len(l.open) {
		return 0, 0, false
	}
	e := &l.open[l.head]
	// I1: complete, and nothing older is open.
	if !e.sealed || e.left > 0 || e.failed {
		return 0, 0, false
	}
	return e.batch, e.last, true
}

// acked takes the oldest batch out, after the server has accepted its acknowledgement.
func (l *batchTracker) acked(batch int64) error {
	b, _, ok := l.ready()
	if !ok || b != batch {
		return fmt.Errorf("%w: batch %d acknowledged out of turn", errTracker, batch)
	}
	l.bytes -= l.open[l.head].weight
	l.open[l.head] = entry{}
	l.head++
	l.base++
	if l.head == len(l.open) {
		l.open, l.head = l.open[:0], 0
	}
	return nil
}

// sealed returns the number of unacknowledged batches, or -1 if more tasks may
// still be added to them.
func (l *batchTracker) sealed() int {
	if n := len(l.open); n > l.head && !l.open[n-1].sealed {
		return -1
	}
	return l.pending()
}

// pending returns the number of batches that are not acknowledged.
func (l *batchTracker) pending() int { return len(l.open) - l.head }
