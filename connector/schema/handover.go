package schema

import (
	"maps"
	"slices"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/tablepool"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// handover continues a history on another server. It follows the new server's
// statements to the end of its binlog, and compares the result with that
// server's definitions.
//
// The binlog does not show when a difference arose. Replication copies the bytes
// of a row, so the former server's definitions describe the rows that it wrote.
// The new definitions therefore hold from the first unread row of another writer.
type handover struct {
	*opener
	former Supplier

	theirs map[tablename.Name]*ddl.Table // the new server's definitions at end
	end    event.Position
	last   event.Position // the last transaction end up to end; readers do not report other positions
}

// run returns false if the history must be rebuilt.
func (x *handover) run(cover coverage) (continued bool, err error) {
	if x.theirs, x.end, err = x.op.Current(x.follows); err != nil || x.theirs == nil {
		return false, err
	}
	if cover == coverNothing || x.lacksGTIDs() {
		continued, err = x.carryOver()
	} else {
		continued, err = x.catchUp(cover)
	}
	if err != nil || !continued {
		return false, err
	}
	return true, x.compare()
}

// lacksGTIDs reports whether the history has a statement that only its position on a former server
// identifies. A stream with GTIDs reads those while gtid_mode is lowered.
func (x *handover) lacksGTIDs() bool {
	x.h.mu.Lock()
	defer x.h.mu.Unlock()
	for _, list := range x.h.defs.lists {
		if slices.ContainsFunc(list, func(v *version) bool { return !v.Looked && v.GTID.IsZero() && v.Server != x.start.ServerUUID }) {
			return true
		}
	}
	return false
}

func (x *handover) follows(schema string) bool {
	x.h.mu.Lock()
	defer x.h.mu.Unlock()
	return x.o.Scope == nil || x.o.Scope(schema) || x.h.defs.tracks(schema)
}

// carryOver keeps the definitions at start when the new server does not have
// the position that the history has reached.
func (x *handover) carryOver() (bool, error) {
	at, read := x.h.span()
	if x.start.GTIDs.IsEmpty() || read.GTIDs.IsEmpty() || x.lacksGTIDs() {
		if x.start.ServerUUID == read.ServerUUID || !read.Reached(&at) {
			return false, nil
		}
		return true, x.rebase()
	}
	// The former server failed before it had replicated what was read last.
	if held, err := x.holds(at); err != nil || !held || !read.Reached(&x.start) {
		return false, err
	}
	x.h.mu.Lock()
	defer x.h.mu.Unlock()
	x.h.defs.read = x.start
	x.h.defs.read.GTIDs = x.start.GTIDs.Clone()
	x.h.saver.changed()
	x.truncate(&x.start)
	return true, nil
}

// compare records how the new server's definitions differ.
func (x *handover) compare() error {
	x.h.mu.Lock()
	x.truncate(&x.end)
	trial := NewHistory(nil)
	trial.defs = x.h.defs.clone()
	x.h.mu.Unlock()
	from, err := x.followToEnd(trial)
	if err != nil {
		return err
	}
	x.recordSuccessors(trial)
	differing := x.differing(trial)
	if len(differing) == 0 {
		return nil
	}
	before := trial.View(from, x.o)
	versions, err := x.newVersions(before, differing)
	if err != nil {
		return err
	}
	x.recordRenames(before, versions)
	x.h.mu.Lock()
	defer x.h.mu.Unlock()
	x.truncate(&from) // later statements must be applied to the new definitions
	for _, v := range versions {
		v.Supplier, v.Def = x.o.Supplier, x.h.defs.pool.Intern(v.Def)
		x.h.defs.append(v)
	}
	x.h.saver.grew(len(versions))
	x.h.servers.rewrites.Add(1)
	return nil
}

// recordRenames lets column rules follow the renames that only the definitions show (I16).
func (x *handover) recordRenames(before *View, versions []*version) {
	var steps []*step
	for _, v := range versions {
		_, ours := before.def(v.name())
		if renamed := renamedColumns(ours, v.Def); len(renamed) > 0 {
			steps = append(steps, &step{Kind: stepColumns, To: v.name(), Renamed: renamed})
		}
	}
	x.recordUnseen(steps)
}

// followToEnd applies the new server's unread statements to trial. It returns
// the position from which that server's definitions hold.
func (x *handover) followToEnd(trial *History) (from event.Position, err error) {
	at, scanned := trial.span()
	if !scanned.Reached(&at) {
		scanned = at
	}
	v := x.looker(trial, scanned)
	earlier := slices.Clone(v.pending) // of previous server changes
	found := false
	x.last, err = x.op.Scan(scanned, x.end, v.Changed, func(writer uint32, after *event.Position) {
		if found || writer == x.former.ID && writer != x.o.Supplier.ID {
			return
		}
		if found = !slices.ContainsFunc(earlier, func(v *version) bool { return !v.within(after) }); found {
			from = *after
			from.GTIDs = after.GTIDs.Clone()
		}
	})
	if !found {
		from = x.last
	}
	return from, err
}

// differing returns the tables and databases that the new server does not confirm.
func (x *handover) differing(trial *History) map[tablename.Name]bool {
	v := trial.View(x.last, x.o)
	names, differing := trial.defs.names(""), map[tablename.Name]bool{}
	for n := range x.theirs {
		names[n] = true
	}
	for n := range names {
		state, ours := v.def(n)
		theirs := x.theirs[n]
		switch {
		case state == ddl.Unknown, state == ddl.Absent && theirs == nil:
		case state == ddl.Absent, theirs == nil, theirs == tablepool.Omitted:
			differing[n] = true
		default:
			what := difference(ours, theirs)
			if what == "" {
				continue
			}
			if differing[n] = true; n.Table != "" && (x.o.Captured == nil || x.o.Captured(n)) {
				v.log.Warn("table definition differs on the new source server", "table", n.String(), "difference", what, "server_uuid", x.o.Supplier.UUID,
					"hint", "new rows are decoded with the new definition; only auto_repair updates published rows")
			}
		}
	}
	return differing
}

// newVersions undoes the statements between v's start and the end of the binlog
// for the differing tables. A table becomes unknown if that is impossible, so
// that its rows stop the stream.
func (x *handover) newVersions(v *View, differing map[tablename.Name]bool) (versions []*version, err error) {
	candidates := maps.Clone(differing)
	if err := v.scanAhead(v.start, x.end, func(u *upcoming) {
		for _, n := range u.names { // a differing table may have had any of these names
			candidates[n] = true
		}
	}); err != nil {
		return nil, err
	}
	made := func(n tablename.Name, at *event.Position, t *ddl.Table) {
		state := ddl.Known
		if t == nil {
			state = ddl.Unknown
		}
		versions = append(versions, lookedUp(n, at, state, t))
	}
	remaining := maps.Clone(differing)
	for _, n := range slices.SortedFunc(maps.Keys(candidates), tablename.Compare) {
		path, err := v.trace(n, v.start, x.end)
		if err != nil {
			return nil, err
		}
		state, ours := v.def(n)
		if !differing[path.name] || state == ddl.Absent && len(path.undo) > 0 {
			continue
		}
		if state != ddl.Known {
			ours = nil
		}
		t := x.definition(path.name)
		if t != nil {
			t = path.undoAll(t, namesake(ours))
		}
		if made(n, &v.start, t); t != nil || len(path.undo) == 0 {
			delete(remaining, path.name)
		}
	}
	for _, n := range slices.SortedFunc(maps.Keys(remaining), tablename.Compare) {
		made(n, &x.last, x.definition(n))
	}
	return versions, nil
}

// definition returns what the new server shows for a name, or nil.
func (x *handover) definition(n tablename.Name) *ddl.Table {
	if t := x.theirs[n]; t != tablepool.Omitted {
		return t
	}
	return nil
}

// truncate drops the versions after both pos and the position read. h.mu is held.
func (x *handover) truncate(pos *event.Position) {
	if x.h.defs.truncate(pos) {
		x.h.servers.rewrites.Add(1)
		x.h.saver.changed()
	}
}
