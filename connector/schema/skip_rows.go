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
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// definitionOf returns an identifier for a binlog table definition.
func definitionOf(definition []byte) string {
	sum := sha256.Sum256(definition)
	return hex.EncodeToString(sum[:12])
}

// passed reports whether a definition's rows are skipped at the reader's
// position.
func (v *View) passed(n tablename.Name, definition []byte) (bool, error) {
	v.h.mu.Lock()
	some := len(v.h.skips[n]) > 0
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
	for _, d := range v.h.skips[n] {
		if d.Definition != name {
			continue
		}
		if from := d.From.position(); !comparable(&from, &here) {
			return false, &binlog.StopError{
				Code:    errcode.SchemaSkipConflict,
				Problem: fmt.Sprintf("rows were skipped on another server from %s:%d, without GTIDs", from.File, from.Offset),
				Fix:     "read from the previous server until every sink is past those rows, shut down gracefully, and run: " + forgetCommand(n),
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
func (v *View) skipRows(n tablename.Name, definition []byte) (bool, error) {
	here, err := v.src.Here()
	if err != nil {
		return false, err
	}
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	if !v.h.defs.known || !v.h.saver.durable() || !v.follows(n.Schema) || v.h.skips.full(n) {
		return false, nil
	}
	d := &decision{Schema: n.Schema, Table: n.Table, Definition: definitionOf(definition), From: saved(&here)}
	x := v.at(n)
	list := v.h.defs.lists[n]
	for _, y := range list[slices.Index(list, x)+1:] {
		if !y.Looked {
			d.By = y.end() // another reader has been there
			break
		}
		if y.State == ddl.Known && !y.within(&here) {
			return false, nil // I5: later rows may have been published
		}
	}
	v.h.skips[n] = append(v.h.skips[n], d)
	v.h.saver.grew(1)
	return true, nil
}

// ends ends the skips of all tables that a statement may change, regardless of
// their state. It runs before the statement is applied.
func (v *View) ends(st *binlog.Statement) error {
	v.h.mu.Lock()
	v.said = placeOf(st.GTID, st.ServerUUID, st.File, st.Start)
	_, some := v.h.skips.affect(tablename.Name{})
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
		for _, d := range v.h.skips[n] {
			if d.open() && d.begun(&here) {
				d.By = &version{Schema: n.Schema, Table: n.Table, GTID: st.GTID, Server: st.ServerUUID, File: st.File, Start: st.Start, End: st.Next}
				v.h.saver.changed()
			}
		}
	}
	return nil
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
	if !h.defs.known && other.servers.roster != nil {
		h.servers.roster = other.servers.roster
	}
	steps := other.lineage.saved()
	if added, _ := h.lineage.adopt(steps); added { // decode has validated them
		h.saver.changed()
	}
	if len(other.skips) == 0 {
		return len(steps) > 0, nil
	}
	if !h.defs.known {
		loaded := h.saver.loaded
		if err := h.decode(data); err != nil {
			return false, err
		}
		h.saver.loaded = loaded
		h.saver.changed()
		return true, nil
	}
	h.skips.merge(other.skips)
	h.saver.changed()
	return true, nil
}

// PassesOver reports whether any rows of a table are skipped. The zero Name
// selects all tables. still reports whether future rows are skipped too.
func (h *History) PassesOver(n tablename.Name) (any, still bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.skips.affect(n)
}

func saved(p *event.Position) savedPlace {
	return savedPlace{p.File, p.Offset, p.GTIDs.Clone(), p.ServerUUID}
}
