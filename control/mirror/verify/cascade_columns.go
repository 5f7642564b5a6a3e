package verify

import (
	"context"
	"fmt"
	"hash/maphash"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/index"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/internal/value/timeformat"
)

// NotIndexed says why only a full comparison finds the rows of a cascade.
type NotIndexed string

func (e NotIndexed) Error() string { return string(e) }

// CheckIndexable returns a [NotIndexed] unless a sink's messages have the exact values of the columns.
func CheckIndexable(s *config.Sink, layout *encode.Layout, columns []string) error {
	for _, name := range columns {
		c := layout.Published(name)
		if c == nil || c.Masked || c.TruncatedTo > 0 {
			return NotIndexed("column rules hide " + name)
		}
		if mayRound(s, c) {
			return NotIndexed("messages may not have the exact value of " + name)
		}
	}
	return nil
}

// mayRound reports whether a sink's messages can show two values of a column alike.
func mayRound(s *config.Sink, c *event.Column) bool {
	const millisecondDigits = 3
	connect := s.FollowsDebezium()
	var formats timeformat.Set
	if timeformat.IsTemporal(c) { // this parses them, which most foreign keys do not need
		formats = factory.TimeFormats(s)
	}
	if formats[c.Class] != nil {
		shortened := formats.Loses(c) && !c.InKey
		// All times outside one day look alike, and so do a zero TIMESTAMP and NULL.
		return shortened || c.Class == event.ClassTime || c.Class == event.ClassTimestamp
	}
	switch c.Class {
	case event.ClassFloat, event.ClassDouble, event.ClassTimestamp: // local times repeat
		return true
	case event.ClassDecimal:
		return connect && s.Debezium.Decimal == "double"
	case event.ClassTime, event.ClassDatetime:
		return connect && s.Debezium.Time == "connect" && c.Meta > millisecondDigits
	}
	return false
}

// keyColumns is one end of a foreign key.
type keyColumns struct {
	columns []keyColumn
	err     error // from CheckIndexable; there are no columns then
}

type keyColumn struct {
	*event.Column
	reader    *message.ColumnReader
	collation string // of text
	inKey     bool   // it is part of the message key
}

func (s *shaper) describeColumns(ctx context.Context, t *table, names []string) (k keyColumns, err error) {
	for _, name := range names {
		if transform.FindColumn(t.definition, name) < 0 && len(s.destination.Columns) == 0 {
			return keyColumns{err: NotIndexed("column " + name + " was renamed or dropped")}, nil
		}
	}
	if k.err = CheckIndexable(s.sink, &t.layout, names); k.err != nil {
		return k, nil
	}
	format := s.format.Format // a copy, so that an index does not keep the environment's encoders
	marked := timeformat.MarkKeys(t.definition, t.layout.Key...)
	for _, name := range names {
		i := transform.FindColumn(t.definition, name)
		c := keyColumn{Column: &marked.Columns[i], inKey: slices.Contains(t.layout.Key, i)}
		c.reader = message.NewColumnReader(&format, c.Column, t.revealed[i])
		if c.Class == event.ClassChar {
			collations, err := s.source.Collations(ctx, t.name)
			if err != nil {
				return k, err
			}
			if c.collation = collations[name]; c.collation == "" {
				return keyColumns{err: NotIndexed("the source names no collation for " + name)}, nil
			}
		}
		k.columns = append(k.columns, c)
	}
	return k, nil
}

// String changes with all that gives indexed values their meaning.
func (k keyColumns) String() (text string) {
	for _, c := range k.columns {
		text += fmt.Sprintf("%q %q %q %q;", c.Name, c.SQLType, c.collation, c.Members)
	}
	return "(" + text + ")"
}

func (k *keyColumns) types() (types []foreignkey.Type) {
	for _, c := range k.columns {
		types = append(types, foreignkey.Type{Code: c.Type, Meta: c.Meta})
	}
	return types
}

// accepts reports whether the bytes of a parent's column mean the same in c.
func (c keyColumn) accepts(t foreignkey.Type) bool {
	if c.Class == event.ClassChar {
		return t.Code == event.TypeString || t.Code == event.TypeVarchar
	}
	return t.Code == c.Type && (t.Meta == c.Meta || c.Class == event.ClassVarbinary)
}

func (c *keyColumn) text(raw string) (string, error) {
	value := event.NewValue(c.Column, []byte(raw))
	text, err := value.AppendText(nil)
	if err != nil {
		return "", NotIndexed("a value of " + c.Name + " is invalid")
	}
	return string(text), nil
}

// checkParents returns a NotIndexed unless messages would show the given parent values.
func (k *keyColumns) checkParents(parents *Parents) error {
	if k.err != nil {
		return k.err
	}
	if !slices.EqualFunc(k.columns, parents.Types, keyColumn.accepts) {
		return NotIndexed("the parent's columns have other types")
	}
	for i, c := range k.columns {
		if c.Class != event.ClassDate && c.Class != event.ClassDatetime {
			continue
		}
		for _, tuple := range parents.Values {
			if text, err := c.text(tuple.Values()[i]); err != nil || strings.Contains(text, "-00") {
				return NotIndexed("messages may not have the zero dates of " + c.Name)
			}
		}
	}
	return nil
}

// read returns the columns' values in a message.
func (k *keyColumns) read(key *message.Key, row []message.Field, omitsNulls bool) foreignkey.Tuple {
	tuple, known := make([]byte, 0, 128), true
	for _, c := range k.columns {
		f := c.reader.Find(key, row)
		omitted, null := f == nil, f != nil && f.IsNull()
		switch {
		case c.Nullable && null, c.Nullable && omitted && omitsNulls:
			return foreignkey.Null
		case omitted, null: // as in a stub
			known = false
		case known:
			var raw []byte
			raw, known = c.reader.Raw(f)
			tuple = foreignkey.AppendValue(tuple, raw)
		}
	}
	if !known {
		return foreignkey.Unknown
	}
	return foreignkey.Tuple(tuple)
}

var parentSeed = maphash.MakeSeed()

// hash gives equal results to the tuples that the foreign key equates.
func (k *keyColumns) hash(ctx context.Context, source source, tuples []foreignkey.Tuple) ([]index.Parent, error) {
	for i, c := range k.columns {
		if c.collation == "" {
			continue
		}
		tuples = slices.Clone(tuples)
		if err := c.collate(ctx, source, tuples, i); err != nil {
			return nil, err
		}
	}
	parents := make([]index.Parent, len(tuples))
	for i, tuple := range tuples {
		switch tuple {
		case foreignkey.Null:
			parents[i] = index.Null
		case foreignkey.Unknown:
			parents[i] = index.Unknown
		default:
			parents[i] = max(index.Parent(maphash.Comparable(parentSeed, tuple)), index.Unknown+1)
		}
	}
	return parents, nil
}

// collate replaces the values at a position with their sort keys. Only the source knows its
// collations exactly. Trailing spaces never count: even under NO PAD, a foreign key equates
// a CHAR with the VARCHAR that has its padding. A false match only costs a lookup.
func (c *keyColumn) collate(ctx context.Context, source source, tuples []foreignkey.Tuple, position int) error {
	rows := make([][]string, len(tuples))
	var texts []string
	numbers := map[string]int{}
	for i, tuple := range tuples {
		row := tuple.Values()
		if row == nil {
			continue
		}
		rows[i] = row
		if _, seen := numbers[row[position]]; !seen {
			text, err := c.text(row[position])
			if err != nil {
				return err
			}
			numbers[row[position]] = len(texts)
			texts = append(texts, strings.TrimRight(text, " "))
		}
	}
	keys, err := source.SortKeys(ctx, c.collation, texts)
	if err != nil {
		return err
	}
	for i, row := range rows {
		if row != nil {
			row[position] = keys[numbers[row[position]]]
			tuples[i] = foreignkey.NewTuple(row)
		}
	}
	return nil
}

// condition returns the SQL that selects at least the rows that refer to the parents.
func (k *keyColumns) condition(parents *Parents) (string, error) {
	var alternatives []string
	for _, tuple := range parents.Values {
		var terms []string
		for i, raw := range tuple.Values() {
			c := &k.columns[i]
			literal, err := c.text(raw)
			if err != nil {
				return "", err
			}
			if mayDifferInPadding := c.Class == event.ClassChar && c.Type != parents.Types[i].Code; mayDifferInPadding {
				const anyPadding = "(%[1]s=_utf8mb4 X'%[2]x' OR %[1]s BETWEEN _utf8mb4 X'%[2]x' AND _utf8mb4 X'%[3]x')"
				literal = strings.TrimRight(literal, " ")
				terms = append(terms, fmt.Sprintf(anyPadding, tablename.Quote(c.Name), literal, literal+" !"))
				continue
			}
			terms = append(terms, tablename.Quote(c.Name)+"="+sqlLiteral(c.Column, literal))
		}
		alternatives = append(alternatives, strings.Join(terms, " AND "))
	}
	return strings.Join(alternatives, " OR "), nil
}

func isExactNumber(c *event.Column) bool {
	return slices.Contains([]event.Class{event.ClassInt, event.ClassUint, event.ClassDecimal, event.ClassBit, event.ClassYear}, c.Class)
}

// sqlLiteral takes the text of one of the column's values.
func sqlLiteral(c *event.Column, text string) string {
	switch {
	case isExactNumber(c):
		return text
	case c.Class == event.ClassBinary, c.Class == event.ClassVarbinary, c.Class == event.ClassBlob:
		return fmt.Sprintf("X'%x'", text)
	case c.Class == event.ClassTimestamp && !strings.HasPrefix(text, "0000"): // conditions apply in the server's time zone
		return fmt.Sprintf("CONVERT_TZ('%s', '+00:00', @@time_zone)", text)
	}
	return fmt.Sprintf("_utf8mb4 X'%x'", text)
}
