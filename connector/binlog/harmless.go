package binlog

import (
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// noteHarmless sets Evidence.Harmless of the open transaction, before any of it is emitted.
func (m *Machine) noteHarmless() (err error) {
	if !m.at.touched && !m.out.streaming && !m.at.txn.GTID.IsZero() {
		m.at.txn.Evidence.Harmless, err = m.opt.Harmless(m.at.txn, m.out.begun)
	}
	return err
}

// changesCaptured reports whether a statement may change the rows or the definition of a
// captured table. Accounts, statistics, views and stored programs are neither.
func (o *Options) changesCaptured(s *event.Statement) bool {
	if s.Whole && s.NoEffect {
		return false
	}
	captured := func(n tablename.Name) bool { return n != tablename.Name{} && o.Match(n.Schema, n.Table) }
	return !s.Whole || slices.ContainsFunc(s.Repaired, captured) || slices.ContainsFunc(s.Changes, func(c event.Change) bool {
		if c.Object == event.ObjectDatabase {
			return c.Action != event.ActionCreate && o.matchSchema(c.Schema)
		}
		return c.Object == event.ObjectTable && (captured(c.Target()) || captured(c.Old))
	})
}

// maintainsPartitions reports whether a statement is an ALTER TABLE that only analyzes, checks,
// optimizes or rebuilds partitions. MySQL allows no other change after such a clause.
func maintainsPartitions(text []byte, q *Query) bool {
	l := words{Rest: text, Mode: q.SQLMode}
	if l.next() != "ALTER" || l.next() != "TABLE" {
		return false
	}
	l.next() // the table, or its database
	verb := l.next()
	if verb == "." {
		l.next()
		verb = l.next()
	}
	return slices.Contains([]string{"ANALYZE", "CHECK", "OPTIMIZE", "REBUILD"}, verb) && l.next() == "PARTITION"
}
