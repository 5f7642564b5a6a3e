package schema

import (
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// markCreation adds what only the definitions can say about the steps of a CREATE TABLE: whether its
// table exists already, or replaces an earlier one. created is the result of [View.createdBy].
func (v *View) markCreation(steps []*step, created ddl.Change, exists bool) []*step {
	last := v.lineage.lineage.of(created.Name, v.lastStep).last
	begins := slices.ContainsFunc(steps, func(s *step) bool { return s.creates() || s.Kind == stepCopy })
	if !begins && last.vacates(created.Name) { // IF NOT EXISTS
		steps = slices.Insert(steps, 0, &step{Kind: stepRecreate, To: created.Name})
	}
	for _, s := range steps {
		switch {
		case s.creates():
			s.Replaces = v.resemblesFormer(s.To, created.Table, steps)
		case s.Kind == stepCopy && exists:
			s.Existing = true
		case s.Kind == stepCopy:
			s.Replaces = v.resemblesFormer(s.To, v.probable(s.From), steps)
		}
	}
	return steps
}

func (v *View) knows(n tablename.Name) bool {
	state, _ := v.def(n)
	return state == ddl.Known
}

// hadTable reports whether the definitions show that a table has had a name. Without a base
// they cannot, because DROP TABLE IF EXISTS leaves a version too; see step.listed.
func (v *View) hadTable(n tablename.Name) bool {
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	return v.lineage == v.h && v.at(n) != nil
}

// resemblesFormer reports whether a new table has exactly the columns of the last one of its name.
// Jobs create unrelated tables under one scratch name, so the name alone shows no takeover.
func (v *View) resemblesFormer(n tablename.Name, def *ddl.Table, statement []*step) bool {
	former := allColumns(v.h.Former(n))
	for _, s := range append([]*step{v.lineage.lineage.of(n, v.lastStep).last}, statement...) {
		if s != nil && s.Kind == stepDrop && s.To == n {
			former = s.Columns
		}
	}
	return former != nil && slices.EqualFunc(former, allColumns(def), strings.EqualFold)
}

// createdBy returns the table of a CREATE TABLE that lists its columns, or the zero Change.
func (v *View) createdBy(st *ddl.Statement, about *event.Statement) ddl.Change {
	c := about.First()
	if c.Action != event.ActionCreate || c.Object != event.ObjectTable || c.Like != (tablename.Name{}) {
		return ddl.Change{}
	}
	changes := ddl.Apply(st, v.srv, emptyDatabases{})
	if len(changes) != 1 || changes[0].State == ddl.Absent {
		return ddl.Change{}
	}
	return changes[0]
}
