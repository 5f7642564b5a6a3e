package keyform

import (
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/event"
)

// DescribeChange says how a table's key has changed. like is the current table.
func DescribeChange(previous, current Form, like *event.Table) string {
	before, after := previous.Describe(like), current.Describe(like)
	var text string
	switch {
	case len(previous.Columns) == 0:
		text = fmt.Sprintf("the table gained the key (%s)", after)
	case len(current.Columns) == 0:
		text = fmt.Sprintf("the table lost its key (%s)", before)
	case before != after:
		text = fmt.Sprintf("key (%s) became (%s)", before, after)
	default:
		text = fmt.Sprintf("key (%s) changed its %s", after, hiddenDifference(previous, current))
	}
	if previous.Table != "" {
		text += ", renamed from " + previous.Schema + "." + previous.Table
	}
	return text
}

// hiddenDifference names what differs between forms that have the same description.
func hiddenDifference(previous, current Form) string {
	for i := range min(len(previous.Columns), len(current.Columns)) {
		switch a, b := &previous.Columns[i], &current.Columns[i]; {
		case !slices.Equal(a.Members, b.Members):
			return "ENUM or SET values"
		case a.Nullable != b.Nullable:
			return "nullability"
		case a.Masked != b.Masked || a.TruncatedTo != b.TruncatedTo:
			return "column rule"
		}
	}
	return "encoding"
}

// Describe lists the columns with their types. like is the current table.
func (f Form) Describe(like *event.Table) string {
	t, err := f.table(like)
	if err != nil {
		return "unknown"
	}
	var list []string
	for i := range t.Columns {
		c := &t.Columns[i]
		sqlType := c.SQLType
		switch c.Class {
		case event.ClassChar, event.ClassVarbinary: // the length is not saved
			sqlType, _, _ = strings.Cut(sqlType, "(")
		case event.ClassEnum, event.ClassSet:
			sqlType, _, _ = strings.Cut(sqlType, "(")
			sqlType = fmt.Sprintf("%s of %d values", sqlType, len(c.Members))
		}
		list = append(list, c.Name+" "+sqlType)
	}
	return strings.Join(list, ", ")
}
