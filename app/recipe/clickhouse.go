package recipe

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/headername"
)

// clickHouseConversions has the source types whose text a cast gets wrong. A topic also has the
// values of a column's earlier types, so no conversion may fail. With a precision of 0,
// toDateTime64OrNull would have only the years 1970 to 2106.
var clickHouseConversions = map[string]string{
	booleanType:    "match(%s, '^(true|-?[1-9])')",
	"Binary":       "tryBase64Decode(%s)",
	"SET":          "if(startsWith(%[1]s, '['), arrayStringConcat(JSONExtract(ifNull(%[1]s, ''), 'Array(String)'), ','), %[1]s)",
	"FLOAT":        "JSONExtractFloat(%s)",
	"DOUBLE":       "JSONExtractFloat(%s)",
	"VECTOR":       "JSONExtract(ifNull(%s, '[]'), 'Array(Float64)')",
	"DATE":         "toDate32OrNull(%s)",
	"DATETIME(n)":  "toDateTime64OrNull(%s, 6, 'UTC')",
	"TIMESTAMP(n)": "toDateTime64OrNull(%s, 6, 'UTC')",
}

// NeedsRawKey reports whether ClickHouse's types could make two message keys equal.
func (t *table) NeedsRawKey() bool {
	return slices.ContainsFunc(t.Key, func(c *column) bool { return c.Nullable || c.sourceType == "DATE" || c.sourceType == "DATETIME(n)" })
}

// StoredType is the column's type in a ClickHouse table.
func (c *column) StoredType() string {
	if c.Nullable && !strings.HasPrefix(c.Type, "Array") {
		return "Nullable(" + c.Type + ")"
	}
	return c.Type
}

// converted returns the value for the expression of a text, or NULL if that does not fit.
func (c *column) converted(text string) string {
	switch conversion := clickHouseConversions[c.sourceType]; {
	case conversion != "":
		return fmt.Sprintf(conversion, text)
	case c.Type == "String":
		return text
	}
	return fmt.Sprintf("accurateCastOrNull(%s, %s)", text, ClickHouse.literal(c.Type))
}

// fieldText returns the expression for a field of a JSON object. The template defines __text.
func fieldText(object, field string) string {
	escaped := jsonwrite.AppendEscaped(nil, []byte(field))
	return fmt.Sprintf("__text(%s, %s)", object, ClickHouse.literal(string(escaped)))
}

// ValueText returns the expression for a field of the message's value.
func (w *writer) ValueText(field string) string {
	if w.Sync {
		return fieldText("__message", field)
	}
	// The Kafka tables of release 0.6 have other types than text, and ClickHouse checks a view
	// against them even if it exists.
	return "toString(" + ClickHouse.identifier(field) + ")"
}

// Value returns the expression for a column.
func (w *writer) Value(c *column) string {
	text := w.ValueText(c.Name)
	if c.inKey {
		text = fieldText("_key", c.Name)
	}
	if c.Nullable {
		return c.converted(text)
	}
	return fmt.Sprintf("ifNull(%s, defaultValueOfTypeName(%s))", c.converted(text), ClickHouse.literal(c.Type))
}

// CurrentKeys returns the condition for the messages whose key the table can have now. Any other
// would stay as a row, because ClickHouse skips its tombstone, or would replace the row with key 0.
func (t *table) CurrentKeys() string {
	var fields []string
	var inRange string
	for _, c := range t.Key {
		fields = append(fields, regexp.QuoteMeta(jsonwrite.Quote(c.Name))+":(null|"+c.notation()+")")
		if !c.Nullable && c.Type != "String" {
			inRange += " AND " + c.converted(fieldText("_key", c.Name)) + " IS NOT NULL"
		}
	}
	pattern := "^[{]" + strings.Join(fields, ",") + "[}]$"
	return "match(_key, " + ClickHouse.literal(pattern) + ")" + inRange
}

// notation returns a regular expression for the column's values in flat keys.
func (c *column) notation() string {
	fraction := ""
	if digits := c.source.Meta & 0xff; digits > 0 {
		fraction = fmt.Sprintf("[.][0-9]{%d}", digits)
	}
	switch c.source.Class {
	case event.ClassInt, event.ClassUint, event.ClassBit, event.ClassYear:
		return `[-0-9]+`
	case event.ClassFloat, event.ClassDouble:
		return `[^",]+`
	case event.ClassDecimal:
		return `"?[-0-9]+` + fraction + `"?`
	case event.ClassDate:
		return `"[-0-9]+"`
	case event.ClassDatetime, event.ClassTimestamp:
		return `"[-0-9]+ [:0-9]+` + fraction + `"`
	case event.ClassSet, event.ClassVector:
		return `\[.*\]`
	}
	return `"([^"\\]|\\.)*"`
}

// DeletedField is the name of the flag in flat messages.
func (w *writer) DeletedField() string { return *w.Sink.Flat.Prefix + "deleted" }

// HasSequences reports whether messages have the headers seq and sub.
func (w *writer) HasSequences() bool { return slices.Contains(*w.Sink.Headers, headername.Seq) }

// Shared returns the name of an object that serves all tables of the sink.
func (w *writer) Shared(kind string) string {
	return "__" + w.Destination + "_" + w.Sink.Name + "_" + kind
}

// Mark returns the comment of the objects that the sink's recipe may replace.
func (w *writer) Mark() string {
	return "binlogmq " + w.Deployment + "/" + w.Destination + "/" + w.Sink.Name
}

// TopicList has the topics of all tables, whatever the selection. A pattern could match those of other sinks.
func (w *writer) TopicList() string {
	var topics []string
	for _, t := range w.AllTables {
		topics = append(topics, t.Topic)
	}
	return strings.Join(topics, ",")
}

func (w *writer) checkForClickHouseSync(t *table) error {
	if strings.HasPrefix(t.Name, w.Shared("")) {
		return errcode.Errorf("the prefix %s is reserved", w.Shared("")).WithFix("rename the table")
	}
	for _, c := range t.Columns {
		// __text searches for the quoted name.
		if slices.ContainsFunc(t.Columns, func(other *column) bool { return strings.HasSuffix(other.Name, `"`+c.Name) }) {
			return errcode.Errorf("a column's name ends with a quote and %s, another column's name", c.Name).WithFix("rename or exclude one")
		}
	}
	return nil
}

func (w *writer) warnAboutClickHouse() {
	if !w.HasSequences() {
		w.warnings.add(errcode.Join("row versions are offsets, so the copy ignores changes after a topic is recreated or gains partitions", "add seq to the sink's headers"))
	}
	if w.Sync {
		w.warnings.add("a rebuild drops the indexes, TTLs and other changes that you have made to the copy's tables")
	}
}

// tableScope is the argument of a template for one table.
type tableScope struct {
	Writer *writer
	Table  *table
}

// For returns the scope of a table.
func (w *writer) For(t *table) tableScope { return tableScope{w, t} }
