package schema

import (
	"errors"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// live limits the events of a system-versioned table to its current rows. Only the
// history can show that a table is versioned. live never guesses from the columns,
// because messages and their ordinals depend on the answer (I5, I6).
func (b *Builder) live(t *event.Table, n tablename.Name, joined bool) error {
	end := endColumn(t, joined)
	if end < 0 {
		return nil
	}
	state, def := b.opt.View.def(n)
	if state != ddl.Known {
		var err error
		var unknown *binlog.StopError
		def, err = b.opt.View.resolve(n, "", func(*ddl.Table) error { return nil })
		switch {
		case errors.As(err, &unknown):
			return stop(errcode.SchemaVersioningUnknown, "the table may have been WITH SYSTEM VERSIONING", excludeTable, unknown.Err)
		case err != nil:
			return fmt.Errorf("table %s: query information_schema: %w", n, err)
		}
	}
	if def.Versioned {
		presentRows(t, end)
	}
	return nil
}

// endColumn returns the column that says until when a row is valid if the table looks like one WITH SYSTEM VERSIONING, else -1.
func endColumn(t *event.Table, joined bool) int {
	index := func(name string) int {
		return slices.IndexFunc(t.Columns, func(c event.Column) bool {
			return c.Name == name && (joined || !c.Nullable) && (c.Type == event.TypeTimestamp2 && c.Meta == 6 || c.Type == event.TypeTimestamp)
		})
	}
	if index("row_start") < 0 {
		return -1
	}
	return index("row_end")
}

// presentRows has the table's events show its present rows.
func presentRows(t *event.Table, end int) {
	t.RowEnd = end + 1
	t.Key = lists.Without(t.Key, end)
	t.UniqueKey = lists.Delete(t.UniqueKey, end)
}

// useDeclaredPeriod makes the events of a system-versioned table show its current
// rows, whatever its period columns are called. def may be nil. Periods of
// transaction IDs are left as stored, because the binlog lacks their final values.
func (b *Builder) useDeclaredPeriod(t *event.Table, def *ddl.Table) {
	if !b.opt.DeclaredPeriods || b.opt.AllVersions || t.RowEnd > 0 || def == nil || !def.Versioned {
		return
	}
	declared := slices.IndexFunc(def.Columns, func(k ddl.Column) bool { return k.RowEnd })
	end := slices.IndexFunc(t.Columns, func(c event.Column) bool {
		return declared >= 0 && c.Name == def.Columns[declared].Name && c.Type == event.TypeTimestamp2 && c.Meta == 6
	})
	// The row end is part of every key, which exposes a definition from a later time.
	if end >= 0 && (len(t.Key) == 0 || slices.Contains(t.Key, end)) {
		presentRows(t, end)
	}
}

// DeclaredPeriods returns the tables of which any known version ends its rows with a timestamp
// that is not called row_end.
func (h *History) DeclaredPeriods() (names []tablename.Name) {
	declares := func(def *ddl.Table) bool {
		return def != nil && def.Versioned && slices.ContainsFunc(def.Columns, func(k ddl.Column) bool {
			return k.RowEnd && k.Name != "row_end" && k.DataType == "timestamp"
		})
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for n, def := range h.defs.base {
		if declares(def) {
			names = append(names, n)
		}
	}
	for n, list := range h.defs.lists {
		if slices.ContainsFunc(list, func(v *version) bool { return declares(v.Def) }) {
			names = append(names, n)
		}
	}
	return names
}
