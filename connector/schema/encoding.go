package schema

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/tablepool"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// format is the version that is written. Format 1 stores every definition in
// full, and format 2 each distinct one once. Format 3 ties them to servers. A
// field can be added without a new version if its absence means "not known".
const format = 3

type savedHistory struct {
	Format    int            `json:"format"`
	MariaDB   bool           `json:"mariadb,omitempty"`
	Caseless  bool           `json:"caseless,omitempty"`
	Supplier  Supplier       `json:"supplier,omitzero"`
	At        savedPlace     `json:"tables_at"`
	Read      savedPlace     `json:"read"`
	Tables    []savedTable   `json:"tables,omitempty"`
	Versions  []savedVersion `json:"versions,omitempty"`
	Earlier   []savedEarlier `json:"earlier,omitempty"`
	Shared    []*ddl.Table   `json:"definitions,omitempty"`
	Databases *databaseList  `json:"databases,omitempty"`
	Passed    []*decision    `json:"passed_over,omitempty"`
	Lineage   []step         `json:"lineage,omitempty"`
	Generated savedGenerated `json:"generated,omitzero"`
	Suspects  []savedSuspect `json:"suspects,omitempty"`
	Traced    *tracedRules   `json:"traced_rules,omitempty"`
	Empty     []*emptyTable  `json:"empty_tables,omitempty"`
	Roster    *roster        `json:"roster,omitempty"`
	Deleted   event.GTIDSet  `json:"deleted_domains,omitzero"`
	Blank     bool           `json:"blank,omitempty"` // it has only lineage
}

type savedTable struct {
	Schema  string     `json:"schema"`
	Table   string     `json:"table,omitempty"`
	Def     *ddl.Table `json:"definition,omitempty"`
	Ref     int        `json:"ref,omitempty"` // 1 + index into Shared
	Omitted bool       `json:"omitted,omitempty"`
}

type savedVersion struct {
	version
	Ref int `json:"ref,omitempty"` // 1 + index into Shared
}

type savedEarlier struct {
	savedTable
	Digest string `json:"digest"`
}

type savedPlace struct {
	File       string        `json:"file"`
	Offset     uint64        `json:"offset"`
	GTIDs      event.GTIDSet `json:"gtids"`
	ServerUUID string        `json:"server_uuid"`
}

func (p *savedPlace) position() event.Position {
	return event.Position{File: p.File, Offset: p.Offset, GTIDs: p.GTIDs, ServerUUID: p.ServerUUID}
}

// encode appends the history as JSON. h.mu is held.
func (h *History) encode(dst []byte) ([]byte, error) {
	d := &h.defs
	s := savedHistory{Format: format, Blank: !d.known || h.saver.inMemory, Traced: h.lineage.savedRules(), Roster: h.servers.roster, Deleted: h.servers.deleted}
	s.Suspects = h.lineage.savedSuspects()
	if !s.Blank {
		s.MariaDB, s.Caseless, s.Supplier = d.srv.MariaDB, d.srv.Caseless, h.servers.supplier
		s.At, s.Read, s.Databases = saved(&d.at), saved(&d.read), d.databases
		s.Empty = h.empty.saved()
		for _, n := range slices.SortedFunc(maps.Keys(h.skips), tablename.Compare) {
			s.Passed = append(s.Passed, h.skips[n]...)
		}
	}
	text, err := json.Marshal(&s)
	if err != nil {
		return nil, err
	}
	data := append(dst, text[:len(text)-1]...) // the cached members follow
	if !s.Blank {
		if d.encoder == nil {
			d.encoder = newEncoder(d)
		}
		data = d.encoder.append(data, d)
	}
	data = append(h.lineage.appendSaved(data), '}')
	if !s.Blank && len(data) > tablepool.MaxBytes {
		err = &binlog.StopError{
			Code: errcode.SchemaHistoryTooLarge, Err: ErrTooLarge,
			Problem: fmt.Sprintf("cannot save %d bytes of table definitions (limit %d)", len(data), tablepool.MaxBytes),
			Fix:     "split the tables over several pipelines, or let lagging saved positions advance",
		}
	}
	return data, err
}

// decode replaces the history with an encoded one. h.mu is held.
func (h *History) decode(data []byte) error {
	var s savedHistory
	if err := json.Unmarshal(data, &s); err != nil {
		return err
	}
	if s.Format < 1 || s.Format > format {
		return fmt.Errorf("unsupported format %d; the newest supported is %d", s.Format, format)
	}
	h.clear()
	h.lineage.loadRules(s.Traced)
	h.servers.roster = s.Roster
	h.servers.deleted = s.Deleted
	if _, err := h.lineage.adopt(s.Lineage); err != nil {
		return err
	}
	h.lineage.loadGenerated(s.Generated)
	h.lineage.loadSuspects(s.Suspects)
	if s.Blank {
		return nil
	}
	if err := h.defs.decode(&s); err != nil {
		return err
	}
	decisions := map[tablename.Name][]*decision{}
	for _, d := range s.Passed {
		if d == nil || d.Schema == "" || d.Table == "" || d.Definition == "" {
			return errors.New("invalid record of skipped rows")
		}
		decisions[d.name()] = append(decisions[d.name()], d)
	}
	h.skips, h.defs.databases = decisions, s.Databases
	h.defs.srv.MariaDB, h.defs.srv.Caseless = s.MariaDB, s.Caseless
	h.defs.at, h.defs.read = s.At.position(), s.Read.position()
	if h.servers.supplier = s.Supplier; s.Format < 3 {
		h.servers.supplier = Supplier{UUID: s.At.ServerUUID}
	}
	for _, t := range s.Empty {
		if t != nil {
			h.empty.add(t)
		}
	}
	h.defs.known = true
	h.saver.added = len(s.Versions) + len(s.Passed)
	return nil
}

func (d *definitions) decode(s *savedHistory) (err error) {
	var stale []tablename.Name
	interned := map[*ddl.Table]*ddl.Table{}
	load := func(n tablename.Name, state ddl.State, t *ddl.Table, ref int) (*ddl.Table, error) {
		if ref > 0 && ref <= len(s.Shared) {
			t, ref = s.Shared[ref-1], 0
		}
		consistent := state == ddl.Unknown || state < ddl.Unknown && (t != nil) == (state == ddl.Known)
		if n.Schema == "" || ref != 0 || !consistent || t != nil && len(t.Columns) > 4096 {
			return nil, fmt.Errorf("invalid entry for table %q.%q", n.Schema, n.Table)
		}
		if t != nil && !rowEnd(t) {
			stale = append(stale, n)
		}
		if interned[t] == nil {
			interned[t] = d.pool.Intern(t)
		}
		return interned[t], nil
	}
	for _, t := range s.Tables {
		if t.Omitted {
			t.Def = tablepool.Omitted
		}
		n := tablename.Name{Schema: t.Schema, Table: t.Table}
		if d.base[n], err = load(n, ddl.Known, t.Def, t.Ref); err != nil {
			return err
		}
	}
	for _, x := range s.Versions {
		v := &x.version
		if v.Def, err = load(v.name(), v.State, v.Def, x.Ref); err != nil {
			return err
		}
		d.append(v)
	}
	for _, x := range s.Earlier {
		n := tablename.Name{Schema: x.Schema, Table: x.Table}
		def, err := load(n, ddl.Unknown, nil, x.Ref)
		if err != nil {
			return err
		}
		d.inherit(n, &inherited{Digest: x.Digest, Def: def})
	}
	for _, n := range stale {
		d.forget(n)
	}
	return nil
}

// rowEnd marks the ROW END column of a system-versioned table, which early
// histories did not save. It returns false if the column cannot be identified.
func rowEnd(t *ddl.Table) bool {
	if !t.Versioned || slices.ContainsFunc(t.Columns, func(c ddl.Column) bool { return c.RowEnd }) {
		return true
	}
	i := slices.IndexFunc(t.Columns, func(c ddl.Column) bool { return c.Name == "row_end" })
	if !t.RowTimes || i < 0 {
		return false
	}
	t.Columns[i].RowEnd = true
	return true
}
