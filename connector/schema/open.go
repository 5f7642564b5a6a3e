package schema

import (
	"cmp"
	"errors"
	"maps"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// ErrNoGap is returned by Opening.Gap when the statements cannot be read any more.
var ErrNoGap = errors.New("binlog since the last schema history save is unavailable")

// Opening holds the callbacks that bring a history up to a reader's start
// position.
type Opening struct {
	// Gap reports every statement between a position and the reader's start. It
	// returns ErrNoGap if they are no longer available.
	Gap func(from event.Position, tell func(*binlog.Statement) error) error

	// Here returns the last transaction end that Gap or Scan has reached.
	Here func() event.Position

	// Holds reports whether the position belongs to the current binlog. If Holds
	// is nil, that is assumed.
	Holds func(event.Position) (bool, error)

	// Begin returns all definitions and a position up to which they are valid. It
	// returns none if tables are to be looked up on demand.
	Begin func() (map[tablename.Name]*ddl.Table, event.Position, error)

	// Names lists the tables in scope. It serves column rules if Begin returns none, and may be nil.
	Names func() ([]tablename.Name, error)

	// Databases lists all databases, LIKE patterns for the names that the account
	// can see, and the end of the binlog after the listing. It may be nil.
	Databases func() (names, visible []string, at event.Position, err error)

	// Current is like Begin, for the databases that follows selects. It and Scan
	// are called only after ViewOptions.Supplier has changed.
	Current func(follows func(schema string) bool) (map[tablename.Name]*ddl.Table, event.Position, error)

	// Scan is like Gap for any two positions. It returns the last transaction end.
	// If rows is set, it gets each change to captured rows: the ID of the server
	// that first wrote it, and the transaction end before it.
	Scan func(from, to event.Position, tell func(*binlog.Statement) error, rows func(writer uint32, after *event.Position)) (event.Position, error)

	// Executed returns the GTIDs that the server has. It is called like Current, and may be nil.
	Executed func() (event.GTIDSet, error)

	// Previous is the view of the reader's last connection, or nil. The binlog that it
	// has scanned ahead is not scanned again.
	Previous *View
}

// looking is the Source of a view that only looks at statements.
type looking struct {
	Source
	here func() event.Position
}

func (l looking) Here() (event.Position, error) { return l.here(), nil }

// Open brings the history up to start, rebuilding it if necessary, and returns
// the view at that position.
func (h *History) Open(start event.Position, o ViewOptions, op Opening) (*View, error) {
	h.opening.Lock()
	defer h.opening.Unlock()
	o.Lineage = cmp.Or(o.Lineage, h)
	o.Lineage.forgiveLineage(&start)
	x := &opener{h: h, start: start, o: o, op: op}
	continued, err := x.resume()
	if err == nil && !continued {
		err = x.rebuild()
	}
	if err != nil {
		return nil, err
	}
	h.suppliedBy(o.Supplier)
	if err := h.listDatabases(op); err != nil {
		return nil, err
	}
	v := h.View(start, o)
	v.appeared = x.appeared
	if continued {
		v.scanned, err = x.scannedBefore()
	}
	return v, err
}

// opener holds the arguments of one Open. h.opening is held.
type opener struct {
	h     *History
	start event.Position
	o     ViewOptions
	op    Opening

	appeared []tablename.Name // see View
}

// resume continues the history up to start. It returns false if that is impossible.
func (x *opener) resume() (bool, error) {
	former, changed := x.h.leaves(x.o)
	if changed {
		if err := x.forgive(former); err != nil {
			return false, err
		}
	}
	cover, err := x.coverage()
	if err != nil {
		return false, err
	}
	if changed {
		defer x.h.leaveServer()
		x.h.leaveServer()
		return (&handover{opener: x, former: former}).run(cover)
	}
	return x.catchUp(cover)
}

func (x *opener) coverage() (coverage, error) {
	cover := x.h.covers(&x.start, x.o.Server)
	if cover == coverNothing {
		return cover, nil
	}
	// I6: After a reset, the binlog has other statements at the same positions.
	for _, p := range x.h.reach() {
		if held, err := x.holds(p); err != nil || !held {
			return coverNothing, err
		}
	}
	return cover, nil
}

func (x *opener) holds(p event.Position) (bool, error) {
	if x.op.Holds == nil {
		return true, nil
	}
	return x.op.Holds(p)
}

// catchUp applies the statements up to start. It returns false if they are not available.
func (x *opener) catchUp(cover coverage) (bool, error) {
	if cover != coverGap {
		return cover == coverAll, nil
	}
	_, from := x.h.span()
	err := x.op.Gap(from, x.looker(x.h, from).Changed)
	if errors.Is(err, ErrNoGap) {
		return false, nil
	}
	if err == nil {
		x.h.Advance(x.start)
	}
	return err == nil, err
}

// looker returns a view for the statements of Gap or Scan.
func (x *opener) looker(h *History, from event.Position) *View {
	o := x.o
	o.Source, o.Nameless = looking{o.Source, x.op.Here}, false // the binlog is already being read
	return h.View(from, o)
}

func (x *opener) rebuild() error {
	base, at, err := x.op.Begin()
	if err != nil {
		return err
	}
	now := maps.Clone(base)
	if base == nil {
		base = tableSet{}
		now, err = x.listTables()
	}
	if err != nil {
		return err
	}
	kept := x.o.Lineage
	kept.mu.Lock()
	former, before := kept.lastTables()
	kept.mu.Unlock()
	x.h.begin(x.o.Server, x.start, at, base)
	x.followTables(former, before, now)
	return nil
}

func (x *opener) listTables() (tableSet, error) {
	if x.op.Names == nil || x.o.Unprotected {
		return nil, nil
	}
	names, err := x.op.Names()
	return setOf(names), err
}

type coverage uint8

const (
	coverNothing coverage = iota // the history must be rebuilt
	coverGap                     // the statements between its end and the reader must be looked at
	coverAll
)

// covers returns how a reader that starts at pos can use the history.
func (h *History) covers(pos *event.Position, srv ddl.Server) coverage {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.defs.describes(srv) {
		return coverNothing
	}
	h.defs.srv = srv
	switch {
	case h.defs.read.Reached(pos):
		return coverAll
	case pos.Reached(&h.defs.read), comparable(pos, &h.defs.read):
		return coverGap
	}
	return coverNothing
}

// reach returns the positions that identify the history's binlog.
func (h *History) reach() []event.Position {
	at, read := h.span()
	if at.File == read.File && at.Offset == read.Offset && at.ServerUUID == read.ServerUUID && at.GTIDs.Equal(read.GTIDs) {
		return []event.Position{read}
	}
	return []event.Position{at, read}
}
