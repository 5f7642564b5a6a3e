package transform

import (
	"bytes"
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
	"github.com/binlogmq/binlogmq/sink"
)

// Formats of an outbox key or value.
const (
	formatRaw    = "raw"
	formatText   = "text"
	formatJSON   = "json"
	formatSchema = "json_schema"
)

// isString reports whether Kafka Connect sees a column's text as its value.
func isString(c *event.Column) bool {
	return hasClass(c, event.ClassChar, event.ClassText, event.ClassEnum, event.ClassSet, event.ClassJSON)
}

// appendColumn reports null if the format has no text for the value.
func (o *Outbox) appendColumn(dst []byte, r *event.Row, c *outboxColumn, format string) (_ []byte, null bool, err error) {
	v, start := &r.After[c.index], len(dst)
	switch column := v.Column(); {
	case v.IsAbsent():
		return nil, false, missingFromImage(&o.entry, c.field, column)
	case format == formatSchema:
		dst, err = o.encoder.AppendColumn(openWithSchema(dst, c.schema), r, c.index)
		dst = append(dst, '}')
	case format == formatJSON:
		dst, err = o.encoder.AppendColumn(dst, r, c.index)
	case v.IsNull():
		null = true
	case isString(column), hasClass(column, event.ClassUint, event.ClassDecimal), isBinary(column) && format != formatText:
		dst, err = v.AppendText(dst)
	default:
		// The remaining types need no escapes in JSON.
		if dst, err = o.encoder.AppendColumn(dst, r, c.index); err == nil {
			dst = append(dst[:start], bytes.Trim(dst[start:], `"`)...)
		}
	}
	return dst, null, err
}

func openWithSchema(dst, schema []byte) []byte {
	return append(append(append(dst, `{"schema":`...), schema...), `,"payload":`...)
}

// AppendKey appends the message key. r is projected for keys.
func (o *Outbox) AppendKey(dst []byte, r *event.Row) (_ []byte, null bool, err error) {
	return o.appendColumn(dst, r, &o.keyColumn, o.KeyFormat)
}

// AppendHeaders appends an event's headers to headers, and their text to dst.
func (o *Outbox) AppendHeaders(dst []byte, headers []sink.Header, r *event.Row) (_ []byte, _ []sink.Header, err error) {
	for i := range o.headers {
		header, start, null := sink.Header{Name: o.headers[i].name}, len(dst), false
		if dst, null, err = o.appendColumn(slices.Grow(dst, 1), r, &o.headers[i], formatText); err != nil {
			return nil, nil, err
		}
		if !null {
			header.Value = slices.Clip(dst[start:])
		}
		headers = append(headers, header)
	}
	return dst, headers, nil
}

// AppendValue appends the message value, or reports a tombstone as null.
func (o *Outbox) AppendValue(dst []byte, r *event.Row, b *Buffer) (_ []byte, null bool, err error) {
	var expanded, schema []byte
	if o.TombstoneOnEmpty || o.ExpandJSON {
		if b.scratch, null, err = o.appendColumn(b.scratch[:0], r, &o.payload, formatRaw); err != nil {
			return nil, false, err
		}
		blank := isString(&r.Table.Columns[o.payload.index]) && !slices.ContainsFunc(b.scratch, func(c byte) bool { return c > ' ' })
		if o.TombstoneOnEmpty && (null || blank) {
			return dst, true, nil
		}
	}
	if o.ExpandJSON {
		expanded, schema = expandJSON(b.scratch, o.Payload, o.KeepNulls, o.ValueFormat == formatSchema)
	}
	enveloped := slices.ContainsFunc(o.Fields, func(f OutboxField) bool { return f.Placement == "envelope" })
	if expanded == nil {
		if !enveloped {
			return o.appendColumn(dst, r, &o.payload, o.ValueFormat)
		}
		schema = o.payload.schema
	}
	if o.ValueFormat == formatSchema {
		if enveloped {
			schema = o.envelopeSchema(r, schema)
		}
		dst = openWithSchema(dst, schema)
	}
	if enveloped {
		dst, err = o.appendEnvelope(dst, r, expanded)
	} else {
		dst = append(dst, expanded...)
	}
	if o.ValueFormat == formatSchema {
		dst = append(dst, '}')
	}
	return dst, false, err
}

func (o *Outbox) appendEnvelope(dst []byte, r *event.Row, expanded []byte) (_ []byte, err error) {
	if dst = append(append(dst, `{"payload":`...), expanded...); expanded == nil {
		dst, _, err = o.appendColumn(dst, r, &o.payload, formatJSON)
	}
	for i := 0; i < len(o.envelope) && err == nil; i++ {
		dst = append(jsonwrite.AppendString(append(dst, ','), []byte(o.envelope[i].name)), ':')
		dst, _, err = o.appendColumn(dst, r, &o.envelope[i], formatJSON)
	}
	return append(dst, '}'), err
}

func (o *Outbox) envelopeSchema(r *event.Row, payload []byte) []byte {
	schema := nameField(append([]byte(`{"type":"struct","fields":[`), payload...), "payload")
	for _, c := range o.envelope {
		schema = nameField(append(append(schema, ','), c.schema...), c.name)
	}
	name, _ := o.AppendRoute([]byte(o.SchemaPrefix+"."+r.Table.FullName()+"."), r) // it has chosen the topic
	return append(jsonwrite.AppendString(append(schema, `],"optional":false,"name":`...), append(name, ".Value"...)), '}')
}

// nameField turns the schema at the end of dst into a field of a struct.
func nameField(dst []byte, name string) []byte {
	return append(jsonwrite.AppendString(append(dst[:len(dst)-1], `,"field":`...), []byte(name)), '}')
}
