package schema

import (
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Limits on recorded skips, to bound memory (I9).
const (
	maxPassed    = 64   // definitions of one table, at one time
	maxDecisions = 4096 // of a history
)

// decision skips a table's rows with one binlog definition, from a position
// until a statement changes the table. It is independent of the rest of the
// history and of later lookups, so every replay skips the same rows (I5).
type decision struct {
	Schema     string     `json:"schema"`
	Table      string     `json:"table"`
	Definition string     `json:"definition"` // by definitionOf
	From       savedPlace `json:"from"`       // the last transaction end before the first of the rows

	By    *version    `json:"by,omitempty"`    // the statement that ends the skip; only its position is used
	Until *savedPlace `json:"until,omitempty"` // where it was forgotten
}

func (d *decision) name() tablename.Name { return tablename.Name{Schema: d.Schema, Table: d.Table} }

func (d *decision) open() bool { return d.By == nil && d.Until == nil }

// begun reports whether a reader at pos has reached the start of the skip.
func (d *decision) begun(pos *event.Position) bool {
	from := d.From.position()
	return pos.Reached(&from)
}

// over reports whether a reader at pos has reached the end of the skip.
func (d *decision) over(pos *event.Position) bool {
	if d.By != nil {
		return d.By.within(pos)
	}
	if d.Until != nil {
		until := d.Until.position()
		return pos.Reached(&until)
	}
	return false
}

// skips holds the decisions of each table. They outlive all other history, so that
// replays match (I5). History.mu guards them.
type skips map[tablename.Name][]*decision

// full reports whether a table can have no further decision.
func (s skips) full(n tablename.Name) bool {
	all := 0
	for _, list := range s {
		all += len(list)
	}
	open := 0
	for _, d := range s[n] {
		if d.open() {
			open++
		}
	}
	return all >= maxDecisions || open >= maxPassed
}

// affect implements History.PassesOver.
func (s skips) affect(n tablename.Name) (any, still bool) {
	for m, list := range s {
		if n == (tablename.Name{}) || n == m {
			any = any || len(list) > 0
			still = still || slices.ContainsFunc(list, (*decision).open)
		}
	}
	return any, still
}

// merge adds the decisions of another history of the same binlog.
func (s skips) merge(other skips) {
	for n, list := range other {
		for _, d := range list {
			i := slices.IndexFunc(s[n], func(o *decision) bool {
				return o.Definition == d.Definition && o.From.File == d.From.File && o.From.Offset == d.From.Offset && o.From.ServerUUID == d.From.ServerUUID
			})
			switch {
			case i < 0:
				s[n] = append(s[n], d)
			case s[n][i].open():
				s[n][i] = d // it may have been ended there
			}
		}
	}
}

// dropPassed drops the skips that every cursor has passed.
func (s skips) dropPassed(cursors []event.Position) {
	for n, list := range s {
		list = slices.DeleteFunc(slices.Clone(list), func(d *decision) bool {
			return len(cursors) > 0 && !slices.ContainsFunc(cursors, func(p event.Position) bool { return !d.over(&p) })
		})
		if s[n] = list; len(list) == 0 {
			delete(s, n)
		}
	}
}

// end ends a table's skips after the position read so far, so that
// skipped rows stay skipped in a replay (I5).
func (s skips) end(n tablename.Name, read *event.Position) {
	var kept []*decision
	for _, d := range s[n] {
		if from := d.From.position(); !comparable(&from, read) {
			continue
		}
		if d.open() && d.begun(read) {
			until := saved(read)
			d.Until = &until
		}
		kept = append(kept, d)
	}
	if s[n] = kept; len(kept) == 0 {
		delete(s, n)
	}
}
