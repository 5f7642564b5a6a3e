package keyform

import (
	"bytes"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/sqlvalue"
)

// Converter converts the values of a current form to an earlier one.
type Converter struct {
	Table *event.Table // has the earlier columns, which are all in its Key
	from  []int        // the index of each among the current columns
}

// Index returns the position of a form among a table's saved ones, or -1.
func Index(saved []Form, f Form) int {
	text := f.encode()
	return slices.IndexFunc(saved, func(other Form) bool { return bytes.Equal(other.encode(), text) })
}

// Converters returns the converters from current to the forms that precede it,
// oldest first. It leaves out the forms with a column that current no longer has.
// like is the current table.
func Converters(earlier []Form, current Form, like *event.Table) (all []*Converter) {
	from := make([]int, len(current.Columns))
	for i := range from {
		from[i] = i
	}
	later := current
	for _, f := range slices.Backward(earlier) {
		// Follow columns step by step, because each step can rename them.
		next := from
		from = make([]int, len(f.Columns))
		for i := range from {
			if from[i] = successor(f, i, later); from[i] >= 0 {
				from[i] = next[from[i]]
			}
		}
		if t, err := f.table(like); err == nil && !slices.Contains(from, -1) {
			all = append(all, &Converter{t, from})
		}
		later = f
	}
	slices.Reverse(all)
	return all
}

// successor returns what column i of a form has become in the next one, or -1.
func successor(f Form, i int, next Form) int {
	find := func(in Form, name string) int {
		return slices.IndexFunc(in.Columns, func(c column) bool { return strings.EqualFold(c.Name, name) })
	}
	at := find(next, f.Columns[i].Name)
	if at < 0 && len(f.Columns) == len(next.Columns) && find(f, next.Columns[i].Name) < 0 {
		return i // renamed
	}
	return at
}

// Source returns the index among the current columns of column i of Table.
func (c *Converter) Source(i int) int { return c.from[i] }

// Buffer is the reusable memory of one goroutine. The zero value is ready.
type Buffer struct {
	values    []event.Value
	text, raw []byte
}

// Convert returns the values in the earlier form, or false if it cannot hold them.
// They are valid until the next call with b.
func (c *Converter) Convert(current []event.Value, b *Buffer) (_ []event.Value, ok bool) {
	b.values, b.raw = b.values[:0], b.raw[:0]
	for i, from := range c.from {
		v, column := &current[from], &c.Table.Columns[i]
		if v.IsNull() && column.Nullable {
			b.values = append(b.values, *v)
			continue
		}
		var err error
		if b.text, err = v.AppendText(b.text[:0]); err != nil {
			return nil, false
		}
		start := len(b.raw)
		if b.raw, ok = sqlvalue.AppendRaw(b.raw, column, b.text); !ok {
			return nil, false
		}
		b.values = append(b.values, event.NewValue(column, b.raw[start:]))
	}
	return b.values, true
}
