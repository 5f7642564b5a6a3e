package schema

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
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

func (d *decision) name() ddl.Name { return ddl.Name{Schema: d.Schema, Table: d.Table} }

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

// definitionOf returns an identifier for a binlog table definition.
func definitionOf(definition []byte) string {
	sum := sha256.Sum256(definition)
	return hex.EncodeToString(sum[:12])
}

// passed reports whether a definition's rows are skipped at the reader's
// position.
func (v *View) passed(n ddl.Name, definition []byte) (bool, error) {
	v.h.mu.Lock()
	some := len(v.h.decisions[n]) > 0
	v.h.mu.Unlock()
	if !some {
		return false, nil
	}
	here, err := v.src.Here()
	if err != nil {
		return false, err
	}
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	name := definitionOf(definition)
	for _, d := range v.h.decisions[n] {
		if d.Definition != name {
			continue
		}
		if from := d.From.position(); !comparable(&from, &here) {
			return false, &binlog.StopError{
				Code:   string(errcode.SchemaSkipConflict),
				What:   fmt.Sprintf("rows with this definition were skipped on another server from %s:%d, and without GTIDs that position cannot be mapped to this server", from.File, from.Offset),
				Remedy: "read from the previous server until every sink is past those rows, shut down gracefully, and run: binlogmq schema forget --table " + n.String(),
			}
		}
		if d.begun(&here) && !d.over(&here) && (d.By == nil || d.By.place() != v.said) {
			return true, nil
		}
	}
	return false, nil
}

// skipRows skips a definition's rows, in every replay, from here until a
// statement changes the table (I5). It returns false if that cannot be
// recorded.
func (v *View) skipRows(n ddl.Name, definition []byte) (bool, error) {
	here, err := v.src.Here()
	if err != nil {
		return false, err
	}
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	if !v.h.known || v.h.loose || v.h.keeper == nil || !v.follows(n.Schema) {
		return false, nil
	}
	all := 0
	for _, list := range v.h.decisions {
		all += len(list)
	}
	open := 0
	for _, d := range v.h.decisions[n] {
		if d.open() {
			open++
		}
	}
	if all >= maxDecisions || open >= maxPassed {
		return false, nil
	}
	d := &decision{Schema: n.Schema, Table: n.Table, Definition: definitionOf(definition), From: saved(&here)}
	x := v.at(n)
	list := v.h.lists[n]
	for _, y := range list[slices.Index(list, x)+1:] {
		if !y.Looked {
			d.By = y.end() // another reader has been there
			break
		}
		if y.State == ddl.Known && !y.within(&here) {
			return false, nil // I5: later rows may have been published
		}
	}
	v.h.decisions[n] = append(v.h.decisions[n], d)
	v.h.added++
	v.h.changes++
	return true, nil
}

// end returns a version that holds only its position.
func (v *version) end() *version {
	return &version{Schema: v.Schema, Table: v.Table, GTID: v.GTID, Server: v.Server, File: v.File, Start: v.Start, End: v.End}
}

// ends ends the skips of all tables that a statement may change, regardless of
// their state. It runs before the statement is applied.
func (v *View) ends(st *binlog.Statement) error {
	v.h.mu.Lock()
	v.said = placeOf(st.GTID, st.ServerUUID, st.File, st.Start)
	some := false
	for _, list := range v.h.decisions {
		some = some || slices.ContainsFunc(list, (*decision).open)
	}
	v.h.mu.Unlock()
	if !some {
		return nil
	}
	here, err := v.src.Here()
	if err != nil {
		return err
	}
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	for _, n := range ddl.Touched(v.statement(st), v.srv, nameless{v}) {
		for _, d := range v.h.decisions[n] {
			if d.open() && d.begun(&here) {
				d.By = &version{Schema: n.Schema, Table: n.Table, GTID: st.GTID, Server: st.ServerUUID, File: st.File, Start: st.Start, End: st.Next}
				v.h.changes++
			}
		}
	}
	return nil
}

// dropDecisions drops the skips that every cursor has passed. h.mu is held.
func (h *History) dropDecisions(cursors []event.Position) {
	for n, list := range h.decisions {
		list = slices.DeleteFunc(slices.Clone(list), func(d *decision) bool {
			return len(cursors) > 0 && !slices.ContainsFunc(cursors, func(p event.Position) bool { return !d.over(&p) })
		})
		if h.decisions[n] = list; len(list) == 0 {
			delete(h.decisions, n)
		}
	}
}

// endDecisions ends a table's skips after the position read so far, so that
// skipped rows stay skipped in a replay (I5). h.mu is held.
func (h *History) endDecisions(n ddl.Name) {
	var kept []*decision
	for _, d := range h.decisions[n] {
		if from := d.From.position(); !comparable(&from, &h.read) {
			continue
		}
		if d.open() && d.begun(&h.read) {
			read := saved(&h.read)
			d.Until = &read
		}
		kept = append(kept, d)
	}
	if h.decisions[n] = kept; len(kept) == 0 {
		delete(h.decisions, n)
	}
}

// Adopt imports the row skips and the lineage from another history of the same binlog, as saved
// by [History.Save]. It reports whether there were any.
func (h *History) Adopt(data []byte) (bool, error) {
	other := NewHistory(nil)
	if err := other.decode(data); err != nil {
		return false, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	steps := other.lineage.saved()
	if added, _ := h.lineage.adopt(steps); added { // decode has validated them
		h.changes++
	}
	if len(other.decisions) == 0 {
		return len(steps) > 0, nil
	}
	if !h.known {
		loaded := h.loaded
		if err := h.decode(data); err != nil {
			return false, err
		}
		h.loaded = loaded
		h.changes++
		return true, nil
	}
	for n, list := range other.decisions {
		for _, d := range list {
			i := slices.IndexFunc(h.decisions[n], func(o *decision) bool {
				return o.Definition == d.Definition && o.From.File == d.From.File && o.From.Offset == d.From.Offset && o.From.ServerUUID == d.From.ServerUUID
			})
			switch {
			case i < 0:
				h.decisions[n] = append(h.decisions[n], d)
			case h.decisions[n][i].open():
				h.decisions[n][i] = d // it may have been ended there
			}
			h.changes++
		}
	}
	return true, nil
}

// PassesOver reports whether any rows of a table are skipped. The zero Name
// selects all tables. still reports whether future rows are skipped too.
func (h *History) PassesOver(n ddl.Name) (any, still bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for m, list := range h.decisions {
		if n == (ddl.Name{}) || n == m {
			any = any || len(list) > 0
			still = still || slices.ContainsFunc(list, (*decision).open)
		}
	}
	return any, still
}

func saved(p *event.Position) savedPlace {
	return savedPlace{p.File, p.Offset, p.GTIDs.Clone(), p.ServerUUID}
}
