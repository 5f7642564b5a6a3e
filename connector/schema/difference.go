package schema

import (
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
)

// difference describes how a server's definition differs from a known one, or
// returns "". It ignores what cannot change a message, such as display widths.
func difference(known, shown *ddl.Table) string {
	a, b := readable(known), readable(shown)
	for i := range min(len(a), len(b)) {
		if what := columnDifference(&a[i], &b[i]); what != "" {
			return fmt.Sprintf("%s of column %d (%s)", what, i+1, b[i].Name)
		}
	}
	knownKey, knownSure := promotedNames(known)
	shownKey, shownSure := promotedNames(shown)
	switch {
	case len(a) != len(b) || hiddenColumns(known) < hiddenColumns(shown):
		return "number of columns"
	case known.Versioned != shown.Versioned:
		return "system versioning"
	case known.Charset != "" && shown.Charset != "" && !sameCharset(known.Charset, shown.Charset):
		return "default character set"
	case known.InnoDB && !shown.InnoDB:
		return "engine"
	case knownSure && shownSure && !slices.Equal(knownKey, shownKey):
		return "unique key"
	}
	return ""
}

// renamedColumns returns the columns that have another name at the same position, which is how
// replication matches them. Either definition may be nil.
func renamedColumns(known, shown *ddl.Table) (renamed []event.RenamedColumn) {
	if known == nil || shown == nil {
		return nil
	}
	has := func(columns []ddl.Column, name string) bool {
		return slices.ContainsFunc(columns, func(c ddl.Column) bool { return strings.EqualFold(c.Name, name) })
	}
	a, b := readable(known), readable(shown)
	for i := range min(len(a), len(b)) {
		if !has(b, a[i].Name) && !has(a, b[i].Name) {
			renamed = append(renamed, event.RenamedColumn{Old: a[i].Name, New: b[i].Name})
		}
	}
	return renamed
}

func columnDifference(a, b *ddl.Column) string {
	boolean := func(c *ddl.Column) bool { return strings.HasPrefix(c.SQLType, "tinyint(1)") }
	switch {
	case a.Name != b.Name:
		return "name"
	case a.DataType != b.DataType && !(strings.HasSuffix(a.DataType, "collection") && strings.HasSuffix(b.DataType, "collection")):
		return "type"
	case !sameCharset(a.Charset, b.Charset):
		return "character set"
	case a.Octets != b.Octets, a.Precision != b.Precision, a.Scale != b.Scale, a.Fraction != b.Fraction:
		return "length"
	case isUnsigned(a) != isUnsigned(b):
		return "signedness"
	case !slices.EqualFunc(a.Members, b.Members, sameMember):
		return "ENUM or SET values"
	case a.Key != b.Key:
		return "primary key part"
	case a.Nullable != b.Nullable && !a.AsLogged, boolean(a) != boolean(b) && !isUnsigned(a), a.JSON != b.JSON, a.Virtual != b.Virtual, a.Invisible != b.Invisible:
		return "attributes"
	}
	return ""
}

// sameMember compares ENUM or SET values. information_schema may show a
// question mark for a four-byte character.
func sameMember(known, shown string) bool {
	return known == shown || strings.Contains(shown, "?") &&
		slices.EqualFunc([]rune(known), []rune(shown), func(a, b rune) bool { return a == b || b == '?' && a > 0xffff })
}

// readable returns the columns that information_schema shows.
func readable(t *ddl.Table) []ddl.Column {
	return slices.DeleteFunc(slices.Clone(t.Columns), func(c ddl.Column) bool { return c.Hidden != "" || c.Unreadable() })
}

func hiddenColumns(t *ddl.Table) (n int) {
	for i := range t.Columns {
		if t.Columns[i].Hidden != "" {
			n++
		}
	}
	return n
}

// promotedNames returns the unique key that replaces a missing primary key.
func promotedNames(t *ddl.Table) (names []string, known bool) {
	if slices.ContainsFunc(t.Columns, func(c ddl.Column) bool { return c.Key > 0 }) {
		return nil, true
	}
	key, known := t.PromotedKey()
	for _, i := range key {
		names = append(names, t.Columns[i].Name)
	}
	return names, known
}
