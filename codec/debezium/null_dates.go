package debezium

import (
	"bytes"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
)

// Under codec.NullDates, a zero date in a NOT NULL column is null, where Debezium writes 1970.
// JsonConverter refuses null in a required field, and replaces it in a field with a default.
// So the schema in that one message declares the field optional, without a default. The
// messages of all other rows keep their bytes.

// nullsInvalid reports whether a value that its field cannot hold is null, even in a NOT NULL column.
func (c *Codec) nullsInvalid(col *column) bool {
	return col.inValue && c.safeguards.Has(codec.NullDates)
}

// requiredDate is a date or time column whose field is required, unless a message has null in it.
type requiredDate struct {
	index              int
	required, optional []byte // the field's schema
}

// requiredDates returns nil unless messages have schemas that may need to change.
func (c *Codec) requiredDates(t *event.Table, p *plan) (dates []requiredDate) {
	if !c.schemas || !c.safeguards.Has(codec.NullDates) {
		return nil
	}
	for i, source := range t.Columns {
		_, _, isTemporal := isoEncoding(source.Class)
		if !isTemporal || p.columns[i].optional {
			continue
		}
		source.Nullable = true
		optional := c.newValueColumn(source).field
		dates = append(dates, requiredDate{i, p.columns[i].field[len(","):], optional[len(","):]})
	}
	return dates
}

// appendSchema appends p.schema for the message of a row.
func (c *Codec) appendSchema(dst []byte, p *plan, r *event.Row) []byte {
	schema := p.schema
	for _, d := range p.requiredDates {
		// An unwrapped row has the earlier value only if the row lacks a later one.
		hasAfter := r.Op != event.Delete && !r.After[d.index].IsAbsent()
		showsBefore := c.unwrap == nil || !hasAfter
		hasBefore := r.Op != event.Insert && showsBefore
		col := &p.columns[d.index]
		nullAfter := hasAfter && col.becomesNull(dst, &r.After[d.index])
		nullBefore := hasBefore && col.becomesNull(dst, &r.Before[d.index])
		if nullAfter || nullBefore {
			schema = bytes.ReplaceAll(schema, d.required, d.optional)
		}
	}
	return append(dst, schema...)
}

// becomesNull reports whether a value is written as null, although it is not NULL.
// The room after the end of dst serves as scratch space.
func (col *column) becomesNull(dst []byte, v *event.Value) bool {
	if v.IsAbsent() || v.IsNull() {
		return false
	}
	text, _ := col.write(dst[len(dst):], v) // writing the image reports the error
	return string(text) == "null"
}
