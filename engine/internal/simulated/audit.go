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
	// Decoded counts the reads that were checked for that.
	Decoded int
	// Evicted describes the first reader that took the replica identity of another.
	Evicted string
	// Peak is the largest number of streams that were open at once.
	Peak int

	streams []stream
	pruned  map[int64]bool // by transaction
	moving  bool           // see MoveBack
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
func (db *Database) decode(t transaction, cursors []event.Position) {
	db.mu.Lock()
	defer db.mu.Unlock()
	a := &db.audit
	if t.id == 0 || a.moving {
		return
	}
	a.Decoded++
	if a.pruned[t.id] {
		a.Unknown = cmp.Or(a.Unknown, fmt.Sprintf("version %d is read after its definitions were discarded", t.id))
	}
	for _, old := range db.binlog {
		if len(cursors) > 0 && !slices.ContainsFunc(cursors, func(at event.Position) bool { return !db.passed(at, old) }) {
			a.pruned[old.id] = true
		}
	}
}

// MoveBack announces that an operator moves a cursor to the start of the binlog, for which
// the source supplies the definitions again. Call done when the cursor is saved.
func (db *Database) MoveBack() (done func()) {
	set := func(moving bool) {
		db.mu.Lock()
		defer db.mu.Unlock()
		db.audit.moving = moving
		clear(db.audit.pruned)
	}
	set(true)
	return func() { set(false) }
}
