package snapshotter

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Machine is the part of a *binlog.Machine that snapshots use.
type Machine interface {
	Position() (file string, offset uint64)
	Ordinal() int64
	Insert(*binlog.Insertion) error
}

// Source describes one connection of the primary binlog reader.
type Source struct {
	Machine  Machine
	Reading  *snapshot.Reading
	Caseless bool

	// End is the binlog end at connection time. An earlier process may have
	// numbered everything before it, so no chunk is inserted there.
	End event.Position

	GTIDs      func() event.GTIDSet // returns the transactions read so far
	Wake       func()               // makes the reader call Serve; safe for concurrent use
	StoreError func(error) error    // marks an error after which nothing may be delivered

	// NeededColumns returns which columns a chunk for these clients must have here, or nil for all.
	NeededColumns func(clients []string, t *event.Table) ([]bool, error)
}

// Stream is the binlog reader's side of snapshots. Only that goroutine may use it.
type Stream struct {
	Source
	runner *Runner
	ctx    context.Context // the reader's; canceling a job must not interrupt a save

	connected  context.Context // ends with Detach; workers may use it
	disconnect context.CancelFunc

	waiting  []call
	saved    *snapshot.Chunk // set by a call: the chunk to insert next
	storeErr error           // set by a call: a chunk may or may not be saved

	anonymous   atomic.Uint64 // transactions without a GTID; workers read it
	watches     []*keyWatch
	recent      *recentEvents // nil unless the server lacks evidence of commits
	definitions tableread.Definitions
	keyless     keylessTables
	scanner     keyScanner
}

// Attach connects the binlog reader. The snapshot log must be loaded.
func (r *Runner) Attach(ctx context.Context, source Source) *Stream {
	s := &Stream{Source: source, runner: r, ctx: ctx}
	s.connected, s.disconnect = context.WithCancel(ctx)
	s.reset()
	if r.streamed == nil {
		r.streamed = map[tablename.Name]*rowCounts{}
		r.noteInterrupted()
	}
	// All subscriptions receive the changes that precede the destination's first
	// snapshot, so that snapshot can omit those rows.
	if queue := r.Store.Status().Queue; len(queue) > 0 && queue[0].Reason == snapshot.ReasonStart && len(queue[0].Recipients()) == 0 {
		s.keyless.initial = queue[0].ID
	}
	r.calls.handOver(source.Wake, nil)
	return s
}

// Detach ends the Stream. Chunks in progress are read again.
func (s *Stream) Detach() {
	s.disconnect()
	s.runner.calls.handOver(nil, s.waiting)
}

// reset forgets the state of a job.
func (s *Stream) reset() {
	s.watches, s.recent = nil, nil
	s.definitions = tableread.Definitions{}
	s.keyless = keylessTables{counts: map[tablename.Name]*rowCounts{}}
}

// Pending reports whether Serve has work. s may be nil.
func (s *Stream) Pending() bool {
	return s != nil && (len(s.waiting) > 0 || s.runner.calls.nonempty.Load())
}

// CountAnonymous records the start of a transaction without a GTID.
func (s *Stream) CountAnonymous() { s.anonymous.Add(1) }

// Serve runs the workers' calls. The reader must be between transactions.
func (s *Stream) Serve() error {
	s.waiting = append(s.waiting, s.runner.calls.take()...)
	if !s.reached(s.End) {
		return nil
	}
	for i := 0; i < len(s.waiting); {
		c := s.waiting[i]
		err := context.Cause(c.ctx)
		if err == nil {
			err = c.run(s)
		}
		if errors.Is(err, errLater) {
			i++
			continue
		}
		s.waiting = slices.Delete(s.waiting, i, i+1)
		c.done <- err
		if s.storeErr != nil {
			return s.StoreError(s.storeErr)
		}
		if chunk := s.saved; chunk != nil {
			s.saved = nil
			if err := s.Machine.Insert(Insertion(chunk)); err != nil {
				return err
			}
		}
	}
	return nil
}

// Insertion returns a saved chunk as a synthetic transaction.
func Insertion(c *snapshot.Chunk) *binlog.Insertion {
	return &binlog.Insertion{Snapshot: c.Snapshot, ServerID: c.ServerID, Time: c.Time, Table: c.Table, Parts: c.Parts, Delete: c.Delete}
}

func (s *Stream) position() event.Position {
	file, offset := s.Machine.Position()
	return event.Position{File: file, Offset: offset, ServerUUID: s.End.ServerUUID}
}

func (s *Stream) reached(target event.Position) bool {
	here := s.position()
	return here.Reached(&target)
}

// Observe tracks an event before it is emitted.
func (s *Stream) Observe(e *event.Event) error {
	if e.Kind != event.Rows && e.Kind != event.DDL || e.Txn.Snapshot != nil {
		return nil
	}
	var err error
	switch {
	case e.Kind == event.DDL && e.Stmt != nil:
		s.definitions.Evict(func(name tablename.Name) bool { return concerns(e.Stmt, name, s.Caseless) })
		s.keyless.observeDDL(e.Stmt, s.Caseless)
		err = s.rescanAfterDDL(s.ctx, e)
	case e.Kind == event.Rows && e.Table != nil:
		s.keyless.observeRows(e, s.Caseless)
		s.noteStreamed(e)
		err = s.rescanAfterKeyChange(s.ctx, e)
	}
	if err != nil {
		return s.StoreError(err)
	}
	for _, w := range s.watches {
		w.observe(e)
	}
	if s.recent != nil {
		s.recent.add(e)
	}
	return nil
}

// startKeyWatch starts to track the changes of a table.
func (s *Stream) startKeyWatch(name tablename.Name) *keyWatch {
	w := &keyWatch{stream: s, table: name, caseless: s.Caseless, changed: map[string]bool{}}
	start := s.anonymous.Load()
	w.low = tableread.Watermark{Position: s.position(), Later: func() uint64 { return s.anonymous.Load() - start }}
	w.low.Position.GTIDs = s.GTIDs()
	w.definition = s.definitions.Of(name)
	s.watches = append(slices.DeleteFunc(s.watches, func(w *keyWatch) bool { return w.closed.Load() }), w)
	return w
}

// await returns nil once w has seen every change up to high.
func (s *Stream) await(w *keyWatch, high event.Position) error {
	switch {
	case w.stream != s:
		return errDisconnected
	case high.ServerUUID != s.End.ServerUUID:
		return invalidated("the source server changed")
	case w.invalid != "":
		return invalidated(w.invalid)
	case !s.reached(high):
		return errLater
	}
	return nil
}

func sameName(a, b string, caseless bool) bool { return a == b || caseless && strings.EqualFold(a, b) }

func sameTable(a, b tablename.Name, caseless bool) bool {
	return sameName(a.Table, b.Table, caseless) && sameName(a.Schema, b.Schema, caseless)
}

// concerns reports whether a statement may have changed a table.
func concerns(stmt *event.Statement, n tablename.Name, caseless bool) bool {
	return stmt.Concerns(
		func(schema, table string) bool {
			return sameTable(n, tablename.Name{Schema: schema, Table: table}, caseless)
		},
		func(schema string) bool { return sameName(n.Schema, schema, caseless) })
}
