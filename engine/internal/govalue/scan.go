package govalue

import (
	"cmp"
	"database/sql"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"
	"unsafe"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// field is a struct field that can take a column.
type field struct {
	name      string
	index     []int
	column    string // from the tag, or ""
	isScanner bool
	direct    direct
}

// direct sets a field without reflection. It is zero for the fields of embedded structs, and for most types.
type direct struct {
	copy   copier
	offset uintptr
}

// matchers has a *sync.Pool of *matcher for each struct type.
var matchers sync.Map

// matcher finds the fields of one struct type for the columns of rows. Consecutive rows
// usually have the same columns, so it keeps the matches of the last row.
type matcher struct {
	fields  map[string][]*field // by folded column name
	matches []match
	pending []pending
}

type match struct {
	column string
	direct direct // of the only field
	fields []*field
}

// pending is a value that needs reflection.
type pending struct {
	*match
	value any
}

// Scan copies a row into the struct that dst points to.
func Scan(row map[string]any, dst any) error {
	target := reflect.ValueOf(dst)
	if target.Kind() != reflect.Pointer || target.Elem().Kind() != reflect.Struct {
		return errcode.Errorf("cannot scan a row into %T", dst).WithFix("pass a non-nil pointer to a struct")
	}
	if row == nil {
		return errcode.New("cannot scan a nil row").WithFix("use After for an insert, and Before for a delete")
	}
	address := target.UnsafePointer()
	target = target.Elem()
	pool := matchersOf(target.Type())
	m := pool.Get().(*matcher)
	defer pool.Put(m)
	defer m.dropPending()
	if !m.load(row, address) {
		if f := m.match(row); f != nil {
			return errcode.Errorf("several columns match field %s of %T", f.name, dst).WithFix("name one in a db tag")
		}
		m.load(row, address)
	}
	for _, c := range m.pending {
		for _, f := range c.fields {
			if err := f.set(target, c.value); err != nil {
				return fmt.Errorf("cannot scan column %q into field %s of %T: %w", c.column, f.name, dst, err)
			}
		}
	}
	return nil
}

func matchersOf(t reflect.Type) *sync.Pool {
	pool, known := matchers.Load(t)
	if !known {
		fields := fieldsOf(t)
		pool, _ = matchers.LoadOrStore(t, &sync.Pool{New: func() any { return &matcher{fields: fields} }})
	}
	return pool.(*sync.Pool)
}

// load reports whether a row has exactly the matched columns. It copies the values that need no
// conversion into the struct at an address, and leaves the others pending. A false result needs no
// undoing, because a column matches the same fields in every row.
func (m *matcher) load(row map[string]any, address unsafe.Pointer) bool {
	m.dropPending()
	if len(row) != len(m.matches) {
		return false
	}
	for i := range m.matches {
		c := &m.matches[i]
		value, found := row[c.column]
		if !found {
			return false
		}
		copied := c.direct.copy != nil && c.direct.copy(unsafe.Add(address, c.direct.offset), value)
		if !copied && len(c.fields) > 0 {
			m.pending = append(m.pending, pending{c, value})
		}
	}
	return true
}

func (m *matcher) dropPending() {
	clear(m.pending) // the values may be large
	m.pending = m.pending[:0]
}

// match replaces the matches by those of a row. It fails if several columns match one field, and returns that.
func (m *matcher) match(row map[string]any) (ambiguous *field) {
	clear(m.matches)
	m.matches = m.matches[:0]
	var filled []*field
	for column := range row {
		from := len(filled)
		for _, f := range m.fields[fold(column)] {
			if f.column != "" && !strings.EqualFold(f.column, column) {
				continue
			}
			if slices.Contains(filled, f) {
				return f
			}
			filled = append(filled, f)
		}
		c := match{column: column, fields: filled[from:]}
		if len(c.fields) == 1 {
			c.direct = c.fields[0].direct
		}
		m.matches = append(m.matches, c)
	}
	return nil
}

func fold(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "")) }

// fieldsOf returns the fields of a struct by folded column name.
func fieldsOf(t reflect.Type) map[string][]*field {
	fields := map[string][]*field{}
	var whole []int // the last field whose own fields do not count; they follow it directly
	for _, f := range reflect.VisibleFields(t) {
		column, _, _ := strings.Cut(f.Tag.Get("db"), ",")
		inner := whole != nil && len(f.Index) > len(whole) && slices.Equal(f.Index[:len(whole)], whole)
		if inner || f.Anonymous && column == "" && groupsFields(f.Type) {
			continue
		}
		if whole = f.Index; f.IsExported() && column != "-" {
			key := fold(cmp.Or(column, f.Name))
			fields[key] = append(fields[key], &field{f.Name, f.Index, column, isScanner(f.Type), directOf(f)})
		}
	}
	return fields
}

func directOf(f reflect.StructField) direct {
	if len(f.Index) > 1 { // Offset counts from an embedded struct
		return direct{}
	}
	return direct{copiers[f.Type], f.Offset}
}

// groupsFields reports whether an embedded type stands for its fields, and not for one value.
func groupsFields(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.Kind() == reflect.Struct && t != reflect.TypeFor[time.Time]() && !isScanner(t)
}

func isScanner(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[sql.Scanner]())
}

// set assigns the field of a struct, and allocates the embedded structs that lead to it.
func (f *field) set(target reflect.Value, value any) error {
	target = target.Field(f.index[0])
	for _, i := range f.index[1:] {
		if target.Kind() == reflect.Pointer && target.IsNil() {
			if !target.CanSet() {
				return errcode.Errorf("the embedded %s is nil and not exported", target.Type()).WithFix("allocate it first")
			}
			target.Set(reflect.New(target.Type().Elem()))
		}
		target = reflect.Indirect(target).Field(i)
	}
	if f.isScanner {
		return assign(target, value)
	}
	return store(target, value)
}
