package govalue

import (
	"cmp"
	"database/sql"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"
)

// field is a struct field that can take a column.
type field struct {
	name   string
	index  []int
	column string // from the tag, or ""
}

// fieldSets caches the result of fieldsOf, by struct type.
var fieldSets sync.Map

// Scan copies a row into the struct that dst points to.
func Scan(row map[string]any, dst any) error {
	target := reflect.ValueOf(dst)
	if target.Kind() != reflect.Pointer || target.Elem().Kind() != reflect.Struct {
		return fmt.Errorf("cannot scan a row into %T; fix: pass a non-nil pointer to a struct", dst)
	}
	if row == nil {
		return errors.New("cannot scan a nil row; fix: use After for an insert, and Before for a delete")
	}
	target = target.Elem()
	fields, known := fieldSets.Load(target.Type())
	if !known {
		fields, _ = fieldSets.LoadOrStore(target.Type(), fieldsOf(target.Type()))
	}
	var filled []*field
	for column, value := range row {
		for _, f := range fields.(map[string][]*field)[fold(column)] {
			if f.column != "" && !strings.EqualFold(f.column, column) {
				continue
			}
			if slices.Contains(filled, f) {
				return fmt.Errorf("several columns match field %s of %T; fix: name one in a db tag", f.name, dst)
			}
			filled = append(filled, f)
			if err := f.set(target, value); err != nil {
				return fmt.Errorf("cannot scan column %q into field %s of %T: %w", column, f.name, dst, err)
			}
		}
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
			fields[key] = append(fields[key], &field{f.Name, f.Index, column})
		}
	}
	return fields
}

// groupsFields reports whether an embedded type stands for its fields, and not for one value.
func groupsFields(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.Kind() == reflect.Struct && t != reflect.TypeFor[time.Time]() && !reflect.PointerTo(t).Implements(reflect.TypeFor[sql.Scanner]())
}

// set assigns the field of a struct, and allocates the embedded structs that lead to it.
func (f *field) set(target reflect.Value, value any) error {
	for _, i := range f.index {
		if target.Kind() == reflect.Pointer && target.IsNil() {
			if !target.CanSet() {
				return fmt.Errorf("the embedded %s is nil and not exported; fix: allocate it first", target.Type())
			}
			target.Set(reflect.New(target.Type().Elem()))
		}
		target = reflect.Indirect(target).Field(i)
	}
	return assign(target, value)
}
