package schema

import (
	"errors"
	"maps"
	"slices"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// upcoming is a DDL statement that the reader has not reached yet.
type upcoming struct {
	at        version // only its position and digest are set
	statement *ddl.Statement
	names     []tablename.Name
	wildcard  bool // it may change tables that it does not name, like DROP DATABASE
	selected  bool // see binlog.Statement
}

// Lookup implements ddl.Tables.
func (*upcoming) Lookup(tablename.Name) (ddl.State, *ddl.Table) { return ddl.Unknown, nil }

// Names implements ddl.Tables. Only a wildcard statement asks for names.
func (u *upcoming) Names(string) []tablename.Name {
	u.wildcard = true
	return nil
}

// statementCache holds the statements from the reader's position up to a later
// one, so that a backlog is scanned once rather than once per table.
type statementCache struct {
	valid    bool
	from, to event.Position
	list     []*upcoming
	bytes    int
}

const maxCachedStatementBytes = 16 << 20

// continues reports whether the cache spans a position.
func (c *statementCache) continues(here *event.Position) bool {
	return c.valid && here.Reached(&c.from) && c.to.Reached(here)
}

// scannedBefore returns the cache of Opening.Previous, if it describes this binlog.
func (x *opener) scannedBefore() (statementCache, error) {
	previous := x.op.Previous
	if previous == nil || previous.supplier != x.o.Supplier || !previous.scanned.continues(&x.start) {
		return statementCache{}, nil
	}
	if held, err := x.holds(previous.scanned.to); err != nil || !held {
		return statementCache{}, err
	}
	return previous.scanned, nil
}

// scanAhead visits the statements between the reader's position and a later one.
func (v *View) scanAhead(here, to event.Position, visit func(*upcoming)) error {
	cache := v.scanned
	v.scanned = statementCache{} // stays empty after an overflow
	if !cache.continues(&here) {
		here.GTIDs = here.GTIDs.Clone()
		cache = statementCache{valid: true, from: here, to: here}
	}
	for _, u := range cache.list {
		if !u.at.within(&here) && u.at.within(&to) {
			visit(u)
		}
	}
	var err error
	if !cache.to.Reached(&to) {
		err = v.src.Scan(cache.to, to, func(st *binlog.Statement) {
			u := &upcoming{at: version{GTID: st.GTID, Server: st.ServerUUID, File: st.File, Start: st.Start, End: st.Next, Digest: digestOf(st)}, statement: v.statement(st)}
			u.selected = st.Selected
			u.names = ddl.Touched(u.statement, v.srv, u)
			visit(u)
			cache.bytes += len(st.Text) + 512
			cache.valid = cache.valid && cache.bytes <= maxCachedStatementBytes && u.at.within(&to)
			if cache.valid {
				cache.list = append(cache.list, u)
			}
		})
		cache.to = scannedUpTo(cache.to, to, err)
	}
	if err != nil { // the next scan repeats an unfinished transaction
		cache.list = slices.DeleteFunc(cache.list, func(u *upcoming) bool { return !u.at.within(&cache.to) })
	}
	if cache.valid {
		v.scanned = cache
	}
	return err
}

// scannedUpTo returns how far a Source.Scan with this result has come.
func scannedUpTo(from, to event.Position, err error) event.Position {
	var interrupted interface{ Reached() event.Position }
	if errors.As(err, &interrupted) {
		to = interrupted.Reached()
	} else if err != nil {
		to = from
	}
	to.GTIDs = to.GTIDs.Clone()
	return to
}

// lookAhead counts, per table, the statements between the reader and the
// position at which the base definitions were read.
func (v *View) lookAhead(here event.Position) error {
	v.h.mu.Lock()
	to := v.h.defs.at
	v.h.mu.Unlock()
	v.log.Info("scanning the binlog ahead for DDL", "from_file", here.File, "from", here.Offset, "file", to.File, "offset", to.Offset)
	ahead := map[tablename.Name]int{}
	err := v.scanAhead(here, to, func(u *upcoming) {
		v.h.mu.Lock()
		defer v.h.mu.Unlock()
		for _, n := range ddl.Touched(u.statement, v.srv, nameless{v}) {
			ahead[n]++
		}
	})
	if err != nil {
		return err
	}
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	v.ahead = ahead
	for n, x := range maps.All(v.cur) {
		if x != nil && x.State == ddl.Unknown && ahead[n] == 0 {
			v.settle(x)
		}
	}
	return nil
}
