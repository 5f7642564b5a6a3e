package recipe

import (
	"fmt"
	"slices"
	"strings"
)

// clickHouseConversions has the source types that the Kafka table reads as text, and what the
// view does with that. JSONEachRow itself gets the last digit of some floats wrong.
var clickHouseConversions = map[string]string{
	"Binary": "base64Decode(%s)",
	"SET":    "if(%[1]s IS NULL, NULL, arrayStringConcat(JSONExtract(assumeNotNull(%[1]s), 'Array(String)'), ','))",
	"FLOAT":  "JSONExtractFloat(%s)",
	"DOUBLE": "JSONExtractFloat(%s)",
	"VECTOR": "JSONExtract(ifNull(%s, '[]'), 'Array(Float64)')",
}

// NeedsRawKey reports whether ClickHouse's types could make two message keys equal.
func (t *table) NeedsRawKey() bool {
	return slices.ContainsFunc(t.Key, func(c *column) bool { return c.Nullable || c.sourceType == "DATE" || c.sourceType == "DATETIME(n)" })
}

// StoredType is the column's type in a ClickHouse table.
func (c *column) StoredType() string { return c.withNull(c.Type) }

// QueueType is the column's type in a Kafka table.
func (c *column) QueueType() string {
	if clickHouseConversions[c.sourceType] != "" {
		return c.withNull("String")
	}
	return c.StoredType()
}

func (c *column) withNull(typ string) string {
	if c.Nullable && !strings.HasPrefix(typ, "Array") {
		return "Nullable(" + typ + ")"
	}
	return typ
}

// Selection is the column's entry in the view's SELECT.
func (c *column) Selection() string {
	name := ClickHouse.identifier(c.Name)
	value := name
	if c.OnlyInKey {
		value = fmt.Sprintf("JSONExtract(_key, %s, %s)", ClickHouse.literal(c.Name), ClickHouse.literal(c.QueueType()))
	}
	if conversion := clickHouseConversions[c.sourceType]; conversion != "" {
		value = fmt.Sprintf(conversion, value)
	}
	if value == name {
		return name
	}
	return value + " AS " + name
}

// DeletedField is the name of the flag in flat messages.
func (w *writer) DeletedField() string { return *w.Sink.Flat.Prefix + "deleted" }
