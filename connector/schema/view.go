package schema

import (
	"cmp"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/tablepool"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// ErrNoTable is returned by a Source if the table does not exist or access is
// denied.
var ErrNoTable = errors.New("table does not exist or access is denied")

// Source gives a [View] access to the source server.
type Source interface {
	// Here returns the last transaction end before the current event.
	Here() (event.Position, error)

	// Describe returns the table's definition from information_schema and a
	// binlog position up to which it is valid. It returns an error matching
	// ErrNoTable if a retry would not help. Any other error leaves the result
	// unknown.
	Describe(tablename.Name) (*ddl.Table, event.Position, error)

	// Scan reports every DDL statement between two positions, in order. If its error has
	// a method Reached() event.Position, the next scan continues at that transaction end.
	Scan(from, to event.Position, tell func(*binlog.Statement)) error
}

// View is the history at one reader's current position. It is not safe for
// concurrent use.
type View struct {
	h        *History
	src      Source
	srv      ddl.Server
	scope    func(schema string) bool
	charsets map[uint32]string
	log      *slog.Logger
	nameless bool

	start  event.Position
	behind bool                        // the reader may be before the position where base was read
	ahead  map[tablename.Name]int      // statements per table between the reader and that position; nil if unknown
	cur    map[tablename.Name]*version // nil: none
	said   string                      // the last statement, by placeOf

	lineage  *History // where lineage is recorded
	lastStep *step    // that the reader has passed

	supplier Supplier
	rewrites int64            // of the history when the view began
	pending  []*version       // from other servers, after the reader
	appeared []tablename.Name // with this server, in the place of other tables

	scanned   statementCache
	originals tableSet    // see lookUpOriginal
	index     *tableIndex // nil until a search for originals needs it
}

// ViewOptions configures a View.
type ViewOptions struct {
	Source   Source
	Server   ddl.Server
	Supplier Supplier                 // the server that is read; zero: it never changes
	Scope    func(schema string) bool // schemas that are followed; nil: all
	Charsets map[uint32]string        // collation id -> character set, as the server has them
	Logger   *slog.Logger             // nil: nothing is logged

	// Captured selects the tables whose definitions are kept when the history
	// is too large for all; nil: every table.
	Captured func(tablename.Name) bool

	// Lineage, if set, keeps the lineage instead of the view's own history.
	Lineage *History

	// Unprotected lets a history that is too large drop its lineage.
	Unprotected bool

	// Nameless means that the binlog has no column names, so rows require
	// verified definitions.
	Nameless bool
}

// View returns the view for a reader that starts at a transaction end.
func (h *History) View(start event.Position, o ViewOptions) *View {
	h.mu.Lock()
	defer h.mu.Unlock()
	v := &View{h: h, src: o.Source, srv: o.Server, scope: o.Scope, charsets: o.Charsets, log: o.Logger, nameless: o.Nameless, start: start, cur: map[tablename.Name]*version{}}
	h.saver.captured, h.saver.unprotected = o.Captured, o.Unprotected
	v.start.GTIDs = start.GTIDs.Clone()
	v.originals = tableSet{}
	v.lineage = cmp.Or(o.Lineage, h)
	v.lastStep = v.lineage.lineage.reached(&start)
	v.supplier, v.rewrites = o.Supplier, h.servers.rewrites.Load()
	v.pending = slices.DeleteFunc(h.defs.supplied(), func(x *version) bool { return x.within(&start) })
	v.behind = h.defs.known && !start.Reached(&h.defs.at)
	if v.scope == nil {
		v.scope = func(string) bool { return true }
	}
	v.log = cmp.Or(v.log, slog.New(slog.DiscardHandler))
	return v
}

// at returns the version that holds for a name; nil: what base says. h.mu is held.
func (v *View) at(n tablename.Name) *version {
	if x, ok := v.cur[n]; ok {
		return x
	}
	var x *version
	for _, y := range v.h.defs.lists[n] {
		if y.within(&v.start) {
			x = y
		}
	}
	v.cur[n] = x
	return x
}

// Lookup implements ddl.Tables. h.mu is held.
func (v *View) Lookup(n tablename.Name) (ddl.State, *ddl.Table) {
	if !v.h.defs.known || !v.followsTable(n) {
		return ddl.Unknown, nil
	}
	if x := v.at(n); x != nil {
		return x.State, x.Def
	}
	if v.behind && (v.ahead == nil || v.ahead[n] > 0) {
		return ddl.Unknown, nil
	}
	if t, ok := v.h.defs.base[n]; ok {
		if t == tablepool.Omitted {
			return ddl.Unknown, nil
		}
		return ddl.Known, t
	}
	// I6: A table is provably absent only if its database was inspected, or was
	// later created or dropped in the binlog. Other databases may have entered
	// the scope after base was read.
	if n.Table != "" {
		if s, _ := v.Lookup(tablename.Name{Schema: n.Schema}); s != ddl.Unknown {
			return ddl.Absent, nil
		}
	}
	return ddl.Unknown, nil
}

// follows reports whether statements about a schema are kept: it is captured, or any reader of the destination has followed it. h.mu is held.
func (v *View) follows(schema string) bool {
	return v.scope(schema) || v.h.defs.tracks(schema)
}

// Names implements ddl.Tables. h.mu is held.
func (v *View) Names(schema string) []tablename.Name {
	return slices.DeleteFunc(nameless{v}.Names(schema), func(n tablename.Name) bool {
		state, _ := v.Lookup(n)
		return state == ddl.Absent
	})
}

// nameless is ddl.Tables for finding out which tables a statement touches, whatever they were.
type nameless struct{ v *View }

func (t nameless) Lookup(n tablename.Name) (ddl.State, *ddl.Table) { return ddl.Unknown, nil }

func (t nameless) Names(schema string) []tablename.Name {
	names := slices.SortedFunc(maps.Keys(t.v.h.defs.names(schema)), tablename.Compare)
	return slices.DeleteFunc(names, func(n tablename.Name) bool { return n.Table == "" })
}

// StatementOf returns a logged statement as package ddl reads it. charsets names the sets of the source's collations.
func StatementOf(st *binlog.Statement, charsets map[uint32]string) *ddl.Statement {
	return &ddl.Statement{
		Text: strings.ToValidUTF8(string(st.Text), "\uFFFD"), Schema: string(st.Schema), SQLMode: st.SQLMode, Charset: charsets[uint32(st.Collation)],
		Connection: charsets[uint32(st.Connection)], Version: st.Version, Temporary: st.Temporary, UsedTemporary: st.UsedTemporary, Error: st.Error,
	}
}

func (v *View) statement(st *binlog.Statement) *ddl.Statement { return StatementOf(st, v.charsets) }

// touched returns the tables and databases that a statement may change.
func (v *View) touched(st *binlog.Statement) []tablename.Name {
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	return ddl.Touched(v.statement(st), v.srv, nameless{v})
}

// pass records whether the reader has reached the position where base was read.
func (v *View) pass() error {
	if !v.behind {
		return nil
	}
	here, err := v.src.Here()
	if err != nil {
		return err
	}
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	v.behind = !here.Reached(&v.h.defs.at)
	return nil
}

// Changed applies the statement that the reader has reached. If any reader has
// processed it before, the recorded result is reused so that replays match
// (I5). Otherwise the result is added to the history.
func (v *View) Changed(st *binlog.Statement) error {
	if _, err := v.cross(); err != nil {
		return err
	}
	if err := v.pass(); err != nil {
		return err
	}
	if err := v.ends(st); err != nil {
		return err
	}
	at := &version{GTID: st.GTID, Server: st.ServerUUID, File: st.File, Start: st.Start, End: st.Next}
	about := ddl.Describe(v.statement(st), v.srv)
	steps, err := v.stepsAt(st, about, at)
	if err != nil {
		return err
	}
	v.lastStep = v.record(v.lastStep, at, steps)
	if v.lineage != v.h {
		v.followRoster(about)
	}
	if err := v.prepare(st); err != nil {
		return err
	}
	copied, err := v.findOriginal(st)
	if err != nil {
		return err
	}
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	if err := v.current(); err != nil || !v.h.defs.known {
		return err
	}
	place := at.place()
	if old := v.h.defs.places[place]; len(old) > 0 {
		for _, x := range old {
			v.cur[x.name()] = x
		}
	} else {
		digest, exported := digestOf(st), v.exportedBy(st)
		for _, c := range ddl.Apply(v.statement(st), v.srv, beforeStatement{v, st, copied}) {
			if !v.follows(c.Name.Schema) && c.State != ddl.Absent && v.h.defs.databases.add(c.Name.Schema) {
				v.h.saver.changed()
			}
			if v.followsTable(c.Name) || c.State == ddl.Known && slices.Contains(exported, c.Name) {
				v.add(st, digest, &c)
			}
		}
	}
	for _, x := range v.h.defs.places[place] {
		v.index.changed(x.name())
	}
	st.Defined = v.defined(v.h.defs.places[place])
	st.NoEffect = len(v.h.defs.places[place]) == 0 && v.createsKnown(about.First())
	if v.behind && v.ahead != nil {
		for _, n := range ddl.Touched(v.statement(st), v.srv, nameless{v}) {
			v.ahead[n] = max(v.ahead[n]-1, 0)
			// No statement changes the table between here and the position of base,
			// so base applies.
			if x := v.cur[n]; v.ahead[n] == 0 && x != nil && x.State == ddl.Unknown {
				v.settle(x)
			}
		}
	}
	return nil
}

// createsKnown reports whether a change creates a table that exists. h.mu is held.
func (v *View) createsKnown(c event.Change) bool {
	if c.Action != event.ActionCreate || c.Object != event.ObjectTable {
		return false
	}
	state, _ := v.Lookup(c.Target())
	return state == ddl.Known
}

// prepare finds out what was before a statement if rows will depend on what it makes of that: a new table has the character set of its database.
func (v *View) prepare(st *binlog.Statement) error {
	if !v.nameless || !v.behind || v.ahead != nil {
		return nil
	}
	followed := func(n tablename.Name) bool {
		v.h.mu.Lock()
		defer v.h.mu.Unlock()
		return v.follows(n.Schema)
	}
	if !slices.ContainsFunc(v.touched(st), followed) {
		return nil
	}
	here, err := v.src.Here()
	if err != nil {
		return err
	}
	return v.lookAhead(here)
}

// settle makes what base says of an unknown version. h.mu is held.
func (v *View) settle(x *version) {
	list := v.h.defs.lists[x.name()]
	if slices.ContainsFunc(list[:slices.Index(list, x)+1], (*version).supplied) {
		return // base is another server's
	}
	if t := v.h.defs.baseDefinition(x.name()); t != nil {
		v.h.defs.redefine(x, ddl.Known, t)
		v.h.saver.changed()
	}
}

// add adds what a statement made of a table. h.mu is held.
func (v *View) add(st *binlog.Statement, digest string, c *ddl.Change) {
	before := v.at(c.Name)
	if s, _ := v.Lookup(c.Name); s == ddl.Absent && c.State == ddl.Absent {
		return
	}
	x := &version{
		Schema: c.Name.Schema, Table: c.Name.Table, GTID: st.GTID, Server: st.ServerUUID, File: st.File, Start: st.Start, End: st.Next,
		Digest: digest, State: c.State, Def: v.h.defs.pool.Intern(c.Table), Late: c.State == ddl.Unknown,
	}
	if s, _ := v.Lookup(c.Name); s == ddl.Known {
		x.Before = before == nil || !before.Looked && !before.Late
	}
	if x.State != ddl.Known {
		x.Def = nil
	}
	v.insert(x, before)
	if x.State == ddl.Unknown && c.Name.Table != "" {
		v.log.Debug("table definition unknown after statement", "table", c.Name.String(), "file", st.File, "offset", st.Start)
	}
}

// insert adds a version after another, which may be nil, and makes it current.
// h.mu is held.
func (v *View) insert(x, before *version) {
	n := x.name()
	v.h.defs.insert(slices.Index(v.h.defs.lists[n], before)+1, x)
	v.cur[n] = x
	v.h.saver.grew(1)
}

// found reuses a lookup made by a reader at or before this position, after the
// same statement. h.mu is held.
func (v *View) found(n tablename.Name, here *event.Position) *version {
	x := v.at(n)
	list := v.h.defs.lists[n]
	for i := slices.Index(list, x) + 1; i < len(list) && list[i].Looked && list[i].within(here); i++ {
		x = list[i]
		v.cur[n] = x
		v.index.changed(n)
	}
	return x
}

// def returns a table's definition at the reader's position. which identifies
// that definition.
func (v *View) def(n tablename.Name) (state ddl.State, t *ddl.Table) {
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	return v.Lookup(n)
}

// enrichment returns a definition for a table that the binlog already
// describes, or nil. It is the same in every replay, but is not verified for
// this position.
func (v *View) enrichment(n tablename.Name) (*ddl.Table, error) {
	v.h.mu.Lock()
	x := v.at(n)
	base := v.h.defs.baseDefinition(n)
	v.h.mu.Unlock()
	switch {
	case x != nil && x.Def != nil:
		return x.Def, nil
	case x == nil && base != nil:
		return base, nil
	}
	here, err := v.src.Here()
	if err != nil {
		return nil, err
	}
	v.h.mu.Lock()
	x = v.found(n, &here)
	v.h.mu.Unlock()
	if x != nil && x.Def != nil {
		return x.Def, nil
	}
	t, _, err := v.src.Describe(n)
	if errors.Is(err, ErrNoTable) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	v.remember(n, t, ddl.Unknown, &here)
	return t, nil
}

// remember makes a definition that was looked up part of the history: as Known where it is proven, else as Unknown.
func (v *View) remember(n tablename.Name, t *ddl.Table, state ddl.State, here *event.Position) {
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	if !v.h.defs.known || !v.follows(n.Schema) {
		return
	}
	t = v.h.defs.pool.Intern(t)
	v.index.changed(n)
	x := v.at(n)
	if x != nil && x.State == ddl.Unknown && (!x.Looked || state == ddl.Unknown) {
		v.h.defs.redefine(x, state, t)
		v.h.saver.changed()
		return
	}
	// I6: it holds from here on, not where base was read.
	v.insert(lookedUp(n, here, state, t), x)
}
