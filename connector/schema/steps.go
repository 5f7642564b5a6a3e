package schema

import (
	"regexp"
	"slices"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/toolcopy"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

var ifNotExists = regexp.MustCompile(`(?i)\bIF\s+NOT\s+EXISTS\b`)

// stepsOf returns a statement's effects on lineage. It needs no definitions, so
// it also covers tables that are unknown or not captured.
func stepsOf(st *ddl.Statement, srv ddl.Server) (steps []*step) {
	about := ddl.Describe(st, srv)
	var first tablename.Name
	for i, c := range about.Changes {
		if c.Object != event.ObjectTable {
			continue
		}
		n := c.Target()
		switch {
		case c.Action == event.ActionRename:
			steps = append(steps, &step{Kind: stepRename, From: c.Old, To: n})
		case c.Action == event.ActionCreate:
			steps = append(steps, creationOf(st, n, &c)...)
		case c.Action == event.ActionAlter && first == tablename.Name{}:
			first = n
			if added := ddl.AddedColumns(st, srv); len(added)+len(about.RenamedColumns) > 0 {
				steps = append(steps, &step{Kind: stepColumns, To: n, Renamed: about.RenamedColumns, Added: added})
			}
			continue
		}
		// Partitions are exchanged with a second table, or converted to or from it.
		if c.Moved && first != (tablename.Name{}) {
			steps = append(steps, &step{Kind: stepCopy, From: first, To: n})
		}
		if i > 0 && about.Changes[i-1].Moved && first != (tablename.Name{}) {
			steps = append(steps, &step{Kind: stepCopy, From: n, To: first, Existing: true})
		}
	}
	return append(steps, generationOf(st, srv, about)...)
}

// stepsAt returns the steps of the statement that the reader has reached. Only its first read adds
// guesses and marks, because a replay must repeat the messages of the release that made that read (I5).
func (v *View) stepsAt(st *binlog.Statement, about *event.Statement, at *version) ([]*step, error) {
	if len(v.originals) > 0 {
		for _, n := range v.touched(st) {
			delete(v.originals, n)
			v.index.changed(n)
		}
	}
	parsed := v.statement(st)
	steps := slices.Concat(v.drops(about, at), stepsOf(parsed, v.srv))
	if v.wasRead(at) {
		return steps, nil
	}
	created := v.createdBy(parsed, about)
	first := about.First()
	exists := first.Action == event.ActionCreate && mayKeepTable(parsed) && v.knows(first.Target())
	if first.Action == event.ActionCreate {
		steps = v.markCreation(steps, created, exists)
	}
	for _, s := range steps {
		if s.Kind == stepRename {
			s.Replaces = v.hadTable(s.To)
		}
	}
	v.followEmpty(parsed, about, created)
	guesses, err := v.guess(st.Selected, created, exists, steps)
	if err != nil {
		return nil, err
	}
	steps = append(steps, guesses...)
	v.markEmpty(steps, at)
	return steps, nil
}

// guess returns the steps from the probable originals of a new table. statement has its other steps.
func (v *View) guess(selected bool, created ddl.Change, exists bool, statement []*step) ([]*step, error) {
	if created.Name.Table == "" {
		return nil, nil
	}
	// A table that replaces its equal, as from a dump, keeps the rules of that one.
	restored := v.resemblesFormer(created.Name, created.Table, statement)
	hasOrigin := exists || restored || toolcopy.Originals(created.Name.Table) != nil
	if hasOrigin && !selected {
		return nil, nil
	}
	search := v.newSearch(v.lastStep, selected)
	search.looksUp = selected
	guesses, err := search.forColumnRules(created)
	if err != nil || exists {
		return guesses, err
	}
	likely, err := search.likelySources(created)
	for _, s := range likely {
		s.Replaces = restored
	}
	return withLikely(guesses, likely), err
}

// withLikely merges two lists of guesses.
func withLikely(guesses, likely []*step) []*step {
	for _, s := range likely {
		if i := slices.IndexFunc(guesses, s.equals); i >= 0 {
			guesses[i].takeMarks(s)
			guesses[i].ambiguous = s.ambiguous
		} else {
			guesses = append(guesses, s)
		}
	}
	return guesses
}

// wasRead reports whether a reader has applied a statement before.
func (v *View) wasRead(at *version) bool {
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	defs := &v.h.defs
	sinceBase := at.within(&defs.read) && !at.within(&defs.at) // it covers the databases that have no versions
	return len(defs.places[at.place()]) > 0 || sinceBase
}

// mayKeepTable reports whether a CREATE TABLE leaves an existing table as it is.
func mayKeepTable(st *ddl.Statement) bool { return st.Error != 0 || ifNotExists.MatchString(st.Text) }

func creationOf(st *ddl.Statement, n tablename.Name, c *event.Change) (steps []*step) {
	if !mayKeepTable(st) {
		steps = append(steps, &step{Kind: stepRecreate, To: n})
	}
	if c.Like != (tablename.Name{}) {
		original := c.Like
		return append(steps, &step{Kind: stepCopy, From: original, To: n})
	}
	for _, original := range toolcopy.Originals(n.Table) { // pt-online-schema-change does not use LIKE
		steps = append(steps, &step{Kind: stepCopy, From: tablename.Name{Schema: n.Schema, Table: original}, To: n})
	}
	return steps
}

// drops returns a step for each table that a statement drops, with the columns that it has
// now. A replay gets none: the first read has recorded them, unless it was made by a release
// without such steps, whose messages must not change (I5).
func (v *View) drops(about *event.Statement, at *version) (steps []*step) {
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	if len(v.h.defs.places[at.place()]) > 0 {
		return nil
	}
	var names []tablename.Name
	for _, c := range about.Changes {
		switch {
		case c.Action != event.ActionDrop && !c.Replaces:
		case c.Object == event.ObjectTable:
			names = append(names, c.Target())
		case c.Object == event.ObjectDatabase:
			names = v.Names(c.Schema)
		}
	}
	for _, n := range names {
		s := &step{Kind: stepDrop, To: n, listed: v.lineage != v.h && v.lineage.keepsDropOf(n)}
		if state, def := v.Lookup(n); state == ddl.Known {
			s.Columns = allColumns(def)
		}
		steps = append(steps, s)
	}
	return steps
}

// followRoster serves a view whose definitions are not kept.
func (v *View) followRoster(about *event.Statement) {
	for _, c := range about.Changes {
		if c.Object != event.ObjectTable {
			continue
		}
		if c.Action == event.ActionRename {
			v.lineage.updateRoster(c.Old, false)
		}
		v.lineage.updateRoster(c.Target(), c.Action != event.ActionDrop && v.scope(c.Schema))
	}
}

// record records a statement that follows a step, and returns the last step up to it.
func (v *View) record(after *step, at *version, steps []*step) *step {
	for _, s := range steps {
		v.index.follow(s)
	}
	if v.index.isOutdated() {
		v.index = nil
	}
	last, added := v.lineage.lineage.record(after, at, steps, v.scope)
	if added > 0 {
		v.lineage.mu.Lock()
		defer v.lineage.mu.Unlock()
		v.lineage.saver.grew(added)
	}
	return last
}

// Lineage returns the lineage of a table at the reader's position. Equal results
// describe the same table.
func (v *View) Lineage(n tablename.Name) event.Lineage {
	return v.lineage.lineage.of(v.srv.Fold(n), v.lastStep)
}
