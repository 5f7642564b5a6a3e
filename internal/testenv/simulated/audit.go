package simulated

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/event"
)

// Audit is what a [Database] has noticed about its readers.
type Audit struct {
	// Unknown describes the first read of a transaction whose definitions the schema
	// history had been allowed to discard.
	Unknown string
	// Evicted describes the first reader that took the replica identity of another.
	Evicted string
	// Peak is the largest number of streams that were open at once.
	Peak int

	streams []stream
	pruned  map[int64]bool // by the version of a transaction's first row
}

// stream is open until its context ends or its process dies.
type stream struct {
	source *Source
	ctx    context.Context
}

// Audit returns the findings so far.
func (db *Database) Audit() Audit {
	db.mu.Lock()
	defer db.mu.Unlock()
	return db.audit
}

// connect notes a new stream. The streams of one source have distinct identities.
func (db *Database) connect(ctx context.Context, s *Source) {
	db.mu.Lock()
	defer db.mu.Unlock()
	a := &db.audit
	a.streams = slices.DeleteFunc(append(a.streams, stream{s, ctx}), func(o stream) bool { return o.ctx.Err() != nil || o.source.process.Dead() })
	a.Peak = max(a.Peak, len(a.streams))
	if ctx.Err() == nil && !s.process.Dead() && slices.ContainsFunc(a.streams, func(o stream) bool { return o.source != s && o.source.number == s.number }) {
		a.Evicted = cmp.Or(a.Evicted, fmt.Sprintf("two readers have the number %d", s.number))
	}
}

// decode notes that t is read, and that the history may now discard the definitions
// of all transactions that every cursor has passed.
func (db *Database) decode(t Transaction, cursors []event.Position) {
	db.mu.Lock()
	defer db.mu.Unlock()
	a := &db.audit
	if len(t.Rows) > 0 && a.pruned[t.Rows[0].Version] {
		a.Unknown = cmp.Or(a.Unknown, fmt.Sprintf("version %d is read after its definitions were discarded", t.Rows[0].Version))
	}
	for _, old := range db.binlog {
		if len(old.Rows) > 0 && len(cursors) > 0 && !slices.ContainsFunc(cursors, func(at event.Position) bool { return db.isAfter(old, at) }) {
			a.pruned[old.Rows[0].Version] = true
		}
	}
}
