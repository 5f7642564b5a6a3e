// Package unmatched keeps a misspelled rule from letting data through.
//
// A protection is pending until it has matched a table once, which is saved. While it is pending, it
// is compared with other tables. At the first start with its settings, a suspected table stops the
// sink or the destination, because somebody has just edited the file. Once that start has passed, which
// is saved too, each table is judged at its first row, and only a suspected one is held back.
//
// [transform.Protection] decides; this package does the lookups.
package unmatched

import (
	"context"
	"slices"
	"sync"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// maxPassed bounds the tables that a guard remembers (I9).
const maxPassed = 1024

// Record is a [state.Matched].
type Record interface {
	Has(id string) bool
	Add(ctx context.Context, ids ...string)
}

// HoldBack saves the mark of a protection for a table, and records that the table is held back.
type HoldBack func(ctx context.Context, t *event.Table, mark string) error

// Guard watches the protections of one sink or destination. It is safe for concurrent use.
// A nil Guard lets everything pass.
type Guard struct {
	protections []*transform.Protection
	matched     Record
	source      factory.Source
	holdBack    HoldBack

	mu      sync.Mutex
	checked bool            // the source's tables have passed
	absent  map[string]bool // from the last lookup
	passed  map[*event.Table]bool
}

// New returns nil if all protections have matched. Only [Guard.Admit] needs holdBack.
func New(protections []*transform.Protection, matched Record, source factory.Source, holdBack HoldBack) *Guard {
	g := &Guard{protections: protections, matched: matched, source: source, holdBack: holdBack, passed: map[*event.Table]bool{}}
	if len(g.pending()) == 0 {
		return nil
	}
	return g
}

func (g *Guard) pending() []*transform.Protection {
	return slices.DeleteFunc(slices.Clone(g.protections), g.isProven)
}

func (g *Guard) isProven(p *transform.Protection) bool { return !p.Misplaced && g.matched.Has(p.ID) }

// Stop is the error of a guard. It ends without an operator.
type Stop struct {
	err        error
	guard      *Guard
	protection *transform.Protection
	judged     []*event.Table
}

func (s *Stop) Error() string { return s.err.Error() }
func (s *Stop) Unwrap() error { return s.err }

// OfExclusions returns an error for each table that an exclusion suspects. A stop names only
// one, but each table that should stay published needs an entry of its own in the file.
func (s *Stop) OfExclusions() (all []error) {
	g := s.guard
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, p := range g.pending() {
		for _, t := range s.judged {
			if why := p.Suspects(t, g.absent[p.ID]); p.IsExclusion() && why != transform.Unrelated {
				all = append(all, p.Explain(t, why))
			}
		}
	}
	return all
}

// Lasts reports whether the protection still has no table. It only lists names.
func (s *Stop) Lasts(ctx context.Context) bool {
	g := s.guard
	g.mu.Lock()
	defer g.mu.Unlock()
	_ = g.lookUp(ctx) // without an answer, the stop stays
	return s.protection != nil && !g.isProven(s.protection)
}

// Check compares the pending protections with the source's tables, until they have passed once.
// It returns a *Stop, or the error of a lookup.
func (g *Guard) Check(ctx context.Context) error {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.check(ctx)
}

func (g *Guard) check(ctx context.Context) error {
	if g.checked {
		return nil
	}
	if err := g.lookUp(ctx); err != nil || len(g.pending()) == 0 {
		return err
	}
	settings := g.protections[0].Settings
	if g.matched.Has(settings) {
		g.checked = true
		return nil
	}
	var tables []*event.Table
	err := g.source.Outlines(ctx, nil, func(o connector.Outline) {
		g.note(ctx, o.Table) // it may inherit a rule
		if g.judge(o.Table) != nil {
			tables = append(tables, o.Table)
		}
	})
	if err == nil {
		err = g.judge(tables...)
	}
	if err != nil {
		return err
	}
	g.matched.Add(ctx, settings)
	g.checked = true
	return nil
}

// lookUp asks the source for the tables of the pending protections.
func (g *Guard) lookUp(ctx context.Context) error {
	pending := slices.DeleteFunc(g.pending(), func(p *transform.Protection) bool { return p.Misplaced })
	if len(pending) == 0 {
		return nil
	}
	var patterns, found []string
	for _, p := range pending {
		patterns = append(patterns, tablefilter.IgnoreCase(p.Pattern))
	}
	absent, err := g.source.Missing(ctx, patterns)
	if err != nil {
		return err
	}
	g.absent = map[string]bool{}
	for i, p := range pending {
		if _, missing := absent[patterns[i]]; !missing {
			found = append(found, p.ID)
		}
		g.absent[p.ID] = absent[patterns[i]]
	}
	g.matched.Add(ctx, found...)
	return nil
}

// note records the protections that match t.
func (g *Guard) note(ctx context.Context, t *event.Table) {
	for _, p := range g.pending() {
		if p.Matches(t) {
			g.matched.Add(ctx, p.ID)
		}
	}
}

// judge returns the stop for the first pending protection that suspects a table.
func (g *Guard) judge(tables ...*event.Table) error {
	for _, p := range g.pending() {
		var suspect *event.Table
		strongest := transform.Unrelated
		for _, t := range tables {
			if why := p.Suspects(t, g.absent[p.ID]); why > strongest {
				suspect, strongest = t, why
			}
		}
		if suspect != nil {
			return &Stop{p.Explain(suspect, strongest), g, p, tables}
		}
	}
	return nil
}

// Admit holds back the suspected tables of events. It returns a *Stop if the events must not be
// published. A failed lookup is no answer, so it stops them too.
func (g *Guard) Admit(ctx context.Context, events []*event.Event) error {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	err := g.check(ctx)
	for i := 0; err == nil && i < len(events); i++ {
		if t := events[i].Table; t != nil && !g.passed[t] {
			err = g.admitTable(ctx, t)
		}
	}
	if _, isStop := err.(*Stop); isStop || err == nil {
		return err
	}
	return &Stop{err: errcode.SinkRuleUnmatched.Errorf("cannot check the rules that have no table yet: %w", errcode.Quote(err)), guard: g}
}

func (g *Guard) admitTable(ctx context.Context, t *event.Table) error {
	g.note(ctx, t)
	if g.judge(t) != nil {
		// The same migration may have created the right table, later in the binlog.
		if err := g.lookUp(ctx); err != nil {
			return err
		}
	}
	for _, p := range g.pending() {
		// A mark may be only in memory, after a failed save.
		if !p.Holds(t) && p.Suspects(t, g.absent[p.ID]) == transform.Unrelated {
			continue
		}
		if err := g.holdBack(ctx, t, p.Mark); err != nil {
			return err
		}
		if !p.Holds(t) { // a rewind has a copy of the history, which its next attempt reads again
			return &Stop{err: p.Explain(t, p.Suspects(t, g.absent[p.ID])), guard: g}
		}
	}
	if len(g.passed) >= maxPassed {
		clear(g.passed)
	}
	g.passed[t] = true
	return nil
}

// NoteStatements records the protections whose tables are created or renamed, because those may be
// gone by the next lookup. It does not wait for a lookup, so the reader can call it for a sink (I14).
func (g *Guard) NoteStatements(ctx context.Context, events []*event.Event) {
	if g == nil {
		return
	}
	for _, e := range events {
		if e.Kind != event.DDL || e.Stmt == nil {
			continue
		}
		for _, c := range e.Stmt.Changes {
			// DROP TABLE IF EXISTS is logged for any name, so a drop proves nothing.
			if c.Object == event.ObjectTable && c.Action != event.ActionDrop {
				g.note(ctx, event.TableOf(c.Target().WithCaseless(e.Stmt.Caseless)))
			}
			if c.Object == event.ObjectTable && c.Action == event.ActionRename {
				g.note(ctx, event.TableOf(c.Old.WithCaseless(e.Stmt.Caseless)))
			}
		}
	}
}
