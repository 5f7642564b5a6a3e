//go:build bench

package rig

import (
	"slices"
	"sync/atomic"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
)

// MirrorKeys make a sink the mirror of bench.orders. It repairs without pauses, and starts no audits.
const MirrorKeys = "tables: [bench.orders], mirror: true, auto_repair: {delay: 1s, every: 0, load: 100%}"

// Mirror is a running job of a sink with MirrorKeys.
type Mirror struct {
	job        Job
	child      *child
	fetches    *FetchCounter
	statements atomic.Int64
}

// Mirror starts a job, which runs until t ends.
func (j Job) Mirror(t *testing.T, fetches *FetchCounter) *Mirror {
	m := &Mirror{job: j, fetches: fetches}
	m.job.Snapshot = true
	m.job.Compacted = true
	m.job.Source.Addr = countStatements(t, j.Source.Addr, &m.statements)
	m.child = m.job.start(t)
	return m
}

// Cost is what a mirror has used.
type Cost struct{ Seconds, Statements, FetchedBytes float64 }

// Since returns what a mirror has used after an earlier cost.
func (c Cost) Since(earlier Cost) Cost {
	return Cost{c.Seconds - earlier.Seconds, c.Statements - earlier.Statements, c.FetchedBytes - earlier.FetchedBytes}
}

// Cost returns the total since the start.
func (m *Mirror) Cost(t *testing.T) Cost {
	return Cost{m.child.cpu(), float64(m.statements.Load()), m.fetches.read(t, m.job.Topics[0])}
}

// Messages returns how many messages the topic holds.
func (m *Mirror) Messages(t *testing.T) int { return m.job.published(t) }

// AwaitEqual waits until the topic has a number of messages, and the table is equal.
// It asks the process only once the first holds, because a report costs CPU time.
func (m *Mirror) AwaitEqual(t *testing.T, messages int) {
	m.child.poll(messages, func() int { return m.Messages(t) })
	m.child.poll(1, func() int {
		if m.isEqual(t) {
			return 1
		}
		return 0
	})
}

func (m *Mirror) isEqual(t *testing.T) bool {
	for _, s := range m.job.sinks(t) {
		notes := s.Notes()
		differs := slices.ContainsFunc(notes.Tables, func(table admin.TableState) bool { return table.State != admin.TableEqual })
		if len(notes.Tables) > 0 && len(notes.Drift) == 0 && !differs {
			return true
		}
	}
	return false
}

// WriteChildren replaces the tables of a source with those of [Children], and gives their foreign
// key another ON DELETE action. No mirror may be running.
func (s Source) WriteChildren(t *testing.T, rows int, onDelete string) {
	db := s.Connect(t)
	db.Exec("DROP TABLE IF EXISTS bench.orders, bench.accounts")
	Children.create(db, rows)
	db.Exec("ALTER TABLE bench.orders MODIFY account INT")
	Children.write(db, rows)
	db.Exec("ALTER TABLE bench.orders DROP FOREIGN KEY orders_ibfk_1")
	db.Exec("ALTER TABLE bench.orders ADD FOREIGN KEY (account) REFERENCES bench.accounts (id) ON DELETE %s", onDelete)
}
