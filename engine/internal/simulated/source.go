package simulated

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// Source is a connector for a [Database].
type Source struct {
	db       *Database
	process  *Process
	config   *config.Destination
	saved    factory.SourceState
	tables   *tablefilter.Filter
	snapshot bool // its primary reader takes snapshots
	number   int
	cursors  func(context.Context) ([]event.Position, error)

	mu     sync.Mutex
	status connector.Status
}

// Connect returns a connector of process p. cursors returns the positions that the schema history
// must cover. A reader does not continue without them. It is nil for the readers of a rewind,
// which get their definitions from the source again.
func (db *Database) Connect(p *Process, d *config.Destination, k factory.SourceState, number int, cursors func(context.Context) ([]event.Position, error)) *Source {
	tables, err := tablefilter.New(d.Tables)
	if err != nil {
		panic(err)
	}
	return &Source{db: db, process: p, config: d, saved: k, tables: tables, snapshot: number == 0 && k.Snapshots != nil, number: number, cursors: cursors}
}

func (s *Source) capture() string {
	return fmt.Sprintf("false %q", tablefilter.Identity(s.tables.Patterns()))
}

// Start implements factory.Source.
func (s *Source) Start(ctx context.Context) (c event.Cursor, err error) {
	if c.Position, _, _ = s.CheckStart(ctx); s.saved.Snapshots != nil {
		c.Ordinal, err = s.saved.Snapshots.Floor(ctx)
	}
	c.Position = s.Fingerprint(ctx, c.Position)
	s.db.mu.Lock()
	defer s.db.mu.Unlock()
	if unread := c.Position.GTIDs.Intersect(s.db.errants.local); !unread.IsEmpty() {
		c.Position.Fingerprint.Errant = &event.Errant{Unread: unread}
	}
	return c, err
}

// CheckStart implements factory.Source.
func (s *Source) CheckStart(ctx context.Context) (at event.Position, reachable bool, err error) {
	if at, err = s.End(ctx); s.config.Start == "earliest" {
		at, err = s.Earliest(ctx)
	}
	return at, true, err
}

// Earliest implements factory.Source.
func (s *Source) Earliest(context.Context) (event.Position, error) {
	s.db.mu.Lock()
	defer s.db.mu.Unlock()
	return s.db.position(s.db.first, 4, s.db.purged), nil
}

// End implements factory.Source.
func (s *Source) End(context.Context) (event.Position, error) {
	s.db.mu.Lock()
	defer s.db.mu.Unlock()
	return s.db.position(s.db.last, s.db.size, s.db.executed), nil
}

// CheckPosition implements factory.Source.
func (s *Source) CheckPosition(_ context.Context, at event.Position) (bool, error) {
	s.db.mu.Lock()
	defer s.db.mu.Unlock()
	if err := s.check(at); !errors.Is(err, event.ErrAnotherServer) {
		return true, err
	}
	return true, nil
}

func (s *Source) stop(code errcode.Code, class ...error) error {
	return &connector.StopError{Destination: s.config.Name, Code: code, Problem: "cannot read", Err: errors.Join(class...)}
}

func (s *Source) check(at event.Position) error {
	db := s.db
	at = db.forgive(at)
	switch byFile := at.GTIDs.IsEmpty(); {
	case byFile && at.ServerUUID != db.uuid():
		if _, err := s.translate(at); err != nil {
			return err
		}
		return s.stop(errcode.SourcePositionLost, event.ErrNoPosition, event.ErrAnotherServer)
	case byFile && at.Fingerprint.Created != db.created():
		return s.stop(errcode.SourcePositionLost, event.ErrNoPosition)
	case !db.executed.ContainsSet(at.GTIDs):
		return s.stop(errcode.SourcePositionLost, event.ErrNoPosition)
	case !at.GTIDs.ContainsSet(db.unlogged):
		return s.stop(errcode.SourceUnloggedTransactions, event.ErrUnlogged)
	case !db.has(at):
		return s.stop(errcode.SourceBinlogPurged, event.ErrPurged)
	}
	return nil
}

// AcceptLocalChanges implements factory.Source. Replicas make no changes of their own.
func (s *Source) AcceptLocalChanges(_ context.Context, c event.Cursor) (event.Position, error) {
	return c.Position, nil
}

// Translate implements factory.Source.
func (s *Source) Translate(_ context.Context, c event.Cursor) (event.Position, error) {
	s.db.mu.Lock()
	defer s.db.mu.Unlock()
	if !c.Position.GTIDs.IsEmpty() || c.Position.ServerUUID == s.db.uuid() {
		return s.db.forgive(c.Position), nil
	}
	return s.translate(c.Position)
}

func (s *Source) translate(at event.Position) (event.Position, error) {
	if t, found := s.db.lastRead(at); found {
		s.db.advance(&at, t)
		return at, nil
	}
	return at, s.stop(errcode.SourcePositionLost, event.ErrNoPosition)
}

// Fingerprint implements factory.Source.
func (s *Source) Fingerprint(_ context.Context, at event.Position) event.Position {
	s.db.mu.Lock()
	defer s.db.mu.Unlock()
	var read event.Position
	for _, t := range s.db.binlog {
		if !s.db.isAfter(t, at) {
			s.db.advance(&read, t)
		}
	}
	at.Fingerprint.Last = read.Fingerprint.Last
	return at
}

// Recount implements factory.Source.
func (s *Source) Recount(ctx context.Context) error {
	return s.saved.Snapshots.Recount(ctx, s.capture())
}

// Retention implements factory.Source.
func (s *Source) Retention(ctx context.Context, at event.Position) (r connector.Retention, _ error) {
	if _, err := s.CheckPosition(ctx, at); err == nil {
		r.File, r.Forever = "binlog", true
	}
	return r, nil
}

// Holds implements factory.Source. Replicas are never behind, but they lack errant transactions.
func (s *Source) Holds(_ context.Context, set event.GTIDSet) error {
	s.db.mu.Lock()
	defer s.db.mu.Unlock()
	if !s.db.executed.ContainsSet(set) {
		return s.stop(errcode.SourcePositionLost, event.ErrNoPosition)
	}
	return nil
}

// Keeps implements factory.Source.
func (s *Source) Keeps(ctx context.Context, at event.Position) (bool, error) {
	_, err := s.CheckPosition(ctx, at)
	return !errors.Is(err, event.ErrNoPosition) && !errors.Is(err, event.ErrUnlogged), nil
}

// OnLarge implements factory.Source.
func (s *Source) OnLarge(func(int)) {}

// Status implements factory.Source.
func (s *Source) Status() connector.Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.status
}

// Read implements factory.Source.
func (s *Source) Read(ctx context.Context, from event.Cursor, put func(context.Context, []*event.Event) error) error {
	return s.read(ctx, from, put, true)
}

// ReadBeside implements factory.Source.
func (s *Source) ReadBeside(ctx context.Context, from event.Cursor, put func(context.Context, []*event.Event) error) error {
	return s.read(ctx, from, put, false)
}

func (s *Source) read(ctx context.Context, from event.Cursor, put func(context.Context, []*event.Event) error, primary bool) (err error) {
	r := &reader{Source: s, at: from.Position, ordinal: from.Ordinal, put: put, primary: primary}
	r.at.GTIDs = r.at.GTIDs.Clone()
	ctx, disconnect := context.WithCancel(ctx)
	defer disconnect()
	s.db.connect(ctx, s)
	if log := s.saved.Snapshots; log != nil {
		r.chunks = log.Begin(from.Ordinal)
		defer r.chunks.Close()
	}
	for err == nil {
		if err = ctx.Err(); err == nil {
			err = r.step(ctx)
		}
	}
	r.report(func(s *connector.Status) { s.Connected, s.LagKnown = false, false })
	return err
}

// sleep waits for a change of the database, or for a second.
func sleep(ctx context.Context, changed <-chan struct{}) {
	defer stuck.Wait(ctx).End()
	t := time.NewTimer(time.Second)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-changed:
	case <-t.C:
	}
}

// captured returns copies of the events that this source reads.
func (s *Source) captured(t transaction) (events []*event.Event) {
	for _, e := range t.events {
		if e.Kind == event.DDL || s.tables.Match(Schema, e.Table.Name) {
			events = append(events, &e)
		}
	}
	return events
}

// FindPosition has only one server to ask.
func (s *Source) FindPosition(ctx context.Context, at event.Position) error {
	_, err := s.CheckPosition(ctx, at)
	return err
}
