package schema

import (
	"reflect"
	"slices"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// uniqueKey sets t.UniqueKey for a TABLE_MAP without key metadata. It looks up
// the keys if the history lacks them, as one saved by an earlier release does.
func (b *Builder) uniqueKey(t *event.Table, n tablename.Name, def *ddl.Table) error {
	if setUniqueKey(t, def) {
		return nil
	}
	def, err := b.opt.View.resolveKeys(n, def)
	if err == nil {
		setUniqueKey(t, def)
	}
	return err
}

// setUniqueKey sets t.UniqueKey, and reports whether def determines it.
func setUniqueKey(t *event.Table, def *ddl.Table) (known bool) {
	if len(t.Key) > 0 {
		return true
	}
	def = def.Completed(len(t.Columns), false)
	// Only the binlog knows whether some TIMESTAMP columns are nullable.
	logged := *def
	logged.Columns = slices.Clone(def.Columns[:len(t.Columns)])
	for i := range logged.Columns {
		logged.Columns[i].Nullable, logged.Columns[i].AsLogged = t.Columns[i].Nullable, false
	}
	key, known := logged.PromotedKey()
	t.UniqueKey = withRowEnd(key, def)
	return known
}

// withRowEnd appends the column that MariaDB adds to every unique key of a
// system-versioned table.
func withRowEnd(key []int, def *ddl.Table) []int {
	end := slices.IndexFunc(def.Columns, func(k ddl.Column) bool { return k.RowEnd })
	if def.Versioned && end >= 0 && len(key) > 0 && !slices.Contains(key, end) {
		return append(key, end)
	}
	return key
}

// resolveKeys adds unique keys to the definition at the reader's position. The
// outcome is recorded even if they cannot be established, because message keys
// must be the same in every replay (I5). That case does not stop the stream:
// the rows decode correctly without a key.
func (v *View) resolveKeys(n tablename.Name, def *ddl.Table) (*ddl.Table, error) {
	here, err := v.src.Here()
	if err != nil {
		return nil, err
	}
	found, err := v.fromSource(n, here, "", unchanged)
	if err != nil && !isTableError(err) {
		return nil, err
	}
	complete := *def
	if err == nil && found.Keys != nil && !found.Keys.Unordered {
		complete.Keys = found.Keys
	} else {
		complete.Keys = &ddl.Keys{Unproven: true}
		if def.Keys != nil { // only their order is unknown, and each one identifies a row
			complete.Keys.Unique = def.Keys.Unique
		}
		v.log.Warn("cannot determine the table's unique key", "table", n.String(), "file", here.File, "offset", here.Offset,
			"hint", "messages may have no key, or another unique key, until the next statement that changes the table")
	}
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	state, current := v.Lookup(n)
	if state != ddl.Known {
		return &complete, nil
	}
	if !reflect.DeepEqual(current.Keys, def.Keys) && len(current.Columns) == len(def.Columns) {
		return current, nil // another reader was first
	}
	return v.amend(n, current, &complete), nil
}

// amend replaces the definition at the reader's position with a more complete
// one, and returns that. h.mu is held.
func (v *View) amend(n tablename.Name, current, complete *ddl.Table) *ddl.Table {
	def, x := v.h.defs.pool.Intern(complete), v.at(n)
	if x != nil {
		v.h.defs.redefine(x, x.State, def)
	}
	// Compaction may have folded x into the base.
	if x == nil || v.h.defs.base[n] == current && !slices.Contains(v.h.defs.lists[n], x) {
		v.h.defs.setBase(n, def)
	}
	v.h.saver.changed()
	return def
}
