package schema

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/tablepool"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/paged"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// encoder caches the JSON of definitions, so that a statement encodes only its own
// tables again. The text of the others stays the same, so the store need not write it.
type encoder struct {
	changed map[tablename.Name]bool // since the last call of append

	tables   section[savedTable]
	versions section[savedVersion]
	earlier  section[savedEarlier]
	shared   sharedTables
}

func newEncoder(d *definitions) *encoder {
	e := &encoder{changed: map[tablename.Name]bool{}, shared: sharedTables{refs: map[*ddl.Table]int{}}}
	for n := range d.names("") {
		e.changed[n] = true
	}
	for n := range d.earlier {
		e.changed[n] = true
	}
	return e
}

// append appends the members of savedHistory that hold d's tables.
func (e *encoder) append(dst []byte, d *definitions) []byte {
	for _, n := range slices.SortedFunc(maps.Keys(e.changed), tablename.Compare) {
		e.update(d, n)
	}
	e.changed = map[tablename.Name]bool{}
	dst = appendArray(dst, "tables", &e.tables.Map)
	dst = appendArray(dst, "versions", &e.versions.Map)
	dst = appendArray(dst, "earlier", &e.earlier.Map)
	return appendArray(dst, "definitions", &e.shared.list)
}

func (e *encoder) update(d *definitions, n tablename.Name) {
	var tables []savedTable
	if t, ok := d.base[n]; ok {
		tables = []savedTable{{Schema: n.Schema, Table: n.Table, Ref: e.shared.acquire(d.baseDefinition(n)), Omitted: t == tablepool.Omitted}}
	}
	var versions []savedVersion
	for _, v := range d.lists[n] {
		x := savedVersion{version: *v, Ref: e.shared.acquire(v.Def)}
		x.Def = nil
		versions = append(versions, x)
	}
	var earlier []savedEarlier
	for _, x := range d.earlier[n] {
		earlier = append(earlier, savedEarlier{savedTable{Schema: n.Schema, Table: n.Table, Ref: e.shared.acquire(x.Def)}, x.Digest})
	}
	key := n.Schema + "\x00" + n.Table // no identifier has this character
	e.tables.replace(key, tables, &e.shared)
	e.versions.replace(key, versions, &e.shared)
	e.earlier.replace(key, earlier, &e.shared)
}

// section is an array of savedHistory, grouped by table.
type section[T interface{ ref() int }] struct{ paged.Map[[]T] }

func (t savedTable) ref() int   { return t.Ref }
func (v savedVersion) ref() int { return v.Ref }

func (s *section[T]) replace(key string, items []T, shared *sharedTables) {
	for _, old := range s.Get(key) {
		shared.release(old.ref())
	}
	if len(items) > 0 {
		s.Set(key, items)
	} else {
		s.Delete(key)
	}
}

// sharedTables is savedHistory.Shared. A definition keeps its reference while it is in
// use. After that, its element is null until another definition takes it.
type sharedTables struct {
	refs  map[*ddl.Table]int
	slots []sharedSlot // by reference - 1
	free  []int
	list  paged.Map[[]*ddl.Table]
}

type sharedSlot struct {
	table *ddl.Table
	users int
}

// acquire returns a definition's reference, or 0 for nil.
func (s *sharedTables) acquire(t *ddl.Table) int {
	if t == nil {
		return 0
	}
	ref := s.refs[t]
	if ref == 0 {
		if last := len(s.free) - 1; last >= 0 {
			ref, s.free = s.free[last], s.free[:last]
		} else {
			s.slots = append(s.slots, sharedSlot{})
			ref = len(s.slots)
		}
		s.refs[t] = ref
		s.set(ref, t)
	}
	s.slots[ref-1].users++
	return ref
}

func (s *sharedTables) release(ref int) {
	if ref == 0 {
		return
	}
	slot := &s.slots[ref-1]
	if slot.users--; slot.users == 0 {
		delete(s.refs, slot.table)
		s.free = append(s.free, ref)
		s.set(ref, nil)
	}
}

func (s *sharedTables) set(ref int, t *ddl.Table) {
	s.slots[ref-1].table = t
	s.list.Set(fmt.Sprintf("%09d", ref), []*ddl.Table{t})
}

// appendArray appends a comma and an object's member with all items.
func appendArray[T any](dst []byte, name string, groups *paged.Map[[]T]) []byte {
	return closeArray(groups.Append(fmt.Appendf(dst, `,"%s":[`, name), func(dst []byte, _, _ string, items []T) []byte {
		return appendItems(dst, items)
	}))
}

// appendItems appends the JSON of each item and a comma.
func appendItems[T any](dst []byte, items []T) []byte {
	for i := range items {
		text, _ := json.Marshal(&items[i]) // plain data
		dst = append(append(dst, text...), ',')
	}
	return dst
}

func closeArray(dst []byte) []byte { return append(bytes.TrimSuffix(dst, []byte(",")), ']') }
