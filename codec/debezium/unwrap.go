package debezium

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/envelope"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
)

// DeletedField marks deleted rows in the rewrite modes of [config.Unwrap].
const DeletedField = "__deleted"

type deleteMode uint8

const (
	nullPayload deleteMode = iota // the value is a null of the row's type, which JsonConverter writes as JSON
	nullValue
	dropDelete
	rewriteDelete
)

var deleteModes = map[string]deleteMode{
	"": nullPayload, "tombstone": nullPayload, "delete-to-tombstone": nullValue,
	"drop": dropDelete, "rewrite": rewriteDelete, "rewrite-with-tombstone": rewriteDelete,
}

// unwrapper replaces the envelope with the row, like Debezium's ExtractNewRecordState transform. It
// writes a delete's own message. The sink's key tombstones decides whether a tombstone follows.
type unwrapper struct {
	deletes         deleteMode
	fields, headers []envelope.Field
	labels          [][]byte // of fields: `,"name":`
	keepSchemaName  bool
}

func newUnwrapper(o *config.Unwrap) (_ *unwrapper, err error) {
	deletes, known := deleteModes[o.Deletes]
	if !known {
		return nil, fmt.Errorf("debezium: delete.tombstone.handling.mode: unknown mode %q", o.Deletes)
	}
	none := new("")
	u := &unwrapper{deletes: deletes, keepSchemaName: o.KeepSchemaName}
	if u.fields, err = envelope.ParseAll(o.Fields, *cmp.Or(o.FieldPrefix, none), DeletedField); err != nil {
		return nil, fmt.Errorf("debezium: add.fields: %w", err)
	}
	if u.headers, err = envelope.ParseAll(o.Headers, *cmp.Or(o.HeaderPrefix, none)); err != nil {
		return nil, fmt.Errorf("debezium: add.headers: %w", err)
	}
	for _, f := range u.fields {
		u.labels = append(u.labels, append(quoted([]byte{','}, f.Name), ':'))
	}
	return u, nil
}

// addedSchemas returns the schemas of the fields that follow the columns.
func (u *unwrapper) addedSchemas() (fields []byte) {
	if u.deletes == rewriteDelete {
		fields = append(fields, `,{"type":"string","optional":true,"field":"`+DeletedField+`"}`...)
	}
	for _, f := range u.fields {
		typ, more := "int64", ""
		switch {
		case f.Kind == envelope.Snapshot:
			typ, more = "string", snapshotEnum
		case f.Kind.IsText():
			typ = "string"
		case f.Kind == envelope.Row:
			typ = "int32"
		}
		fields = fmt.Appendf(fields, `,{"type":"%s","optional":true%s,"field":%s}`, typ, more, quoted(nil, f.Name))
	}
	return fields
}

// OmitsDeletes implements [codec.Flattener].
func (c *Codec) OmitsDeletes(bool) bool { return c.unwrap != nil && c.unwrap.deletes == dropDelete }

func (c *Codec) appendUnwrapped(dst []byte, p *plan, r *event.Row, spans *codec.Spans) (_ []byte, err error) {
	u, deleted := c.unwrap, r.Op == event.Delete
	if deleted && u.deletes != rewriteDelete {
		return append(dst, p.nullRow...), nil
	}
	dst = c.appendSchema(dst, p, r)
	start := len(dst)
	if dst, err = c.appendImage(dst, p, r.Values(), r.Before, spans); err != nil {
		return nil, wrap(r, err)
	}
	dst = dst[:len(dst)-1] // reopen the object
	if u.deletes == rewriteDelete {
		dst = append(strconv.AppendBool(append(dst, `,"`+DeletedField+`":"`...), deleted), '"')
	}
	for i, f := range u.fields {
		dst = c.appendMetadataJSON(append(dst, u.labels[i]...), f.Kind, r)
	}
	if dst = append(dst, '}'); dst[start+1] == ',' { // the image has no columns
		dst = slices.Delete(dst, start+1, start+2)
	}
	if c.schemas {
		dst = append(dst, '}')
	}
	return dst, nil
}

func (c *Codec) appendMetadataJSON(dst []byte, kind envelope.Kind, r *event.Row) []byte {
	at := len(dst)
	if kind.IsText() {
		dst = append(dst, '"')
	}
	dst, ok := c.appendMetadata(dst, kind, r)
	switch {
	case !ok:
		return append(dst[:at], "null"...)
	case kind.IsText():
		return jsonwrite.Close(dst, at+1)
	}
	return dst
}

// HeaderNames implements [codec.HeaderWriter].
func (c *Codec) HeaderNames() (names []string) {
	if c.unwrap != nil {
		for _, h := range c.unwrap.headers {
			names = append(names, h.Name)
		}
	}
	return names
}

// AppendHeader implements [codec.HeaderWriter] like Connect's SimpleHeaderConverter.
func (c *Codec) AppendHeader(dst []byte, i int, r *event.Row) ([]byte, bool) {
	return c.appendMetadata(dst, c.unwrap.headers[i].Kind, r)
}

// TombstoneHeader implements [codec.HeaderWriter]. A tombstone has only the operation.
func (c *Codec) TombstoneHeader(i int) []byte {
	if c.unwrap.headers[i].Kind == envelope.Op {
		return ops[event.Delete : event.Delete+1]
	}
	return nil
}
