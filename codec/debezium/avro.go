package debezium

import (
	"fmt"
	"strconv"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/avro"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/envelope"
	"github.com/binlogmq/binlogmq/internal/value/generated"
)

// The functions in this file write fields in the order of the schemas in plan.go.

func (c *Codec) appendAvroKey(dst []byte, p *plan, r *event.Row, key []int) (_ []byte, err error) {
	for _, k := range key {
		v, col := keyValue(r, k), &p.keys[k]
		if col.optional {
			if v.IsNull() {
				dst = append(dst, avro.Null)
				continue
			}
			dst = append(dst, avro.Present)
		}
		if dst, err = c.appendAvroValue(dst, v, col); err != nil {
			return nil, err
		}
	}
	return dst, nil
}

func (c *Codec) appendAvroUnwrapped(dst []byte, p *plan, r *event.Row, spans *codec.Spans) (_ []byte, err error) {
	u, deleted := c.unwrap, r.Op == event.Delete
	if deleted && u.deletes != rewriteDelete {
		return dst, nil
	}
	if dst, err = c.appendAvroImage(dst, p.columns, r.Values(), r.Before, spans); err != nil {
		return nil, wrap(r, err)
	}
	if u.deletes == rewriteDelete {
		dst = avro.AppendBytes(append(dst, avro.Present), strconv.FormatBool(deleted))
	}
	for _, f := range u.fields {
		dst = c.appendAvroMetadata(dst, f.Kind, r)
	}
	return dst, nil
}

// appendAvroMetadata appends an envelope field as an optional value.
func (c *Codec) appendAvroMetadata(dst []byte, kind envelope.Kind, r *event.Row) []byte {
	if !kind.IsText() {
		if n, ok := metadataNumber(kind, r); ok {
			return avro.AppendLong(append(dst, avro.Present), n)
		}
	} else if out, ok := c.appendMetadata(avro.Open(append(dst, avro.Present)), kind, r); ok {
		return avro.Close(out, len(dst)+1)
	}
	return append(dst, avro.Null)
}

func (c *Codec) appendAvroEnvelope(dst []byte, p *plan, r *event.Row, spans *codec.Spans) (_ []byte, err error) {
	switch r.Op {
	case event.Insert:
		dst, err = c.appendAvroImage(append(dst, avro.Null, avro.Present), p.columns, r.After, nil, spans)
	case event.Delete:
		dst, err = c.appendAvroImage(append(dst, avro.Present), p.columns, r.Before, nil, spans)
		dst = append(dst, avro.Null)
	default:
		dst, err = c.appendAvroUpdate(dst, p, r, spans)
	}
	if err != nil {
		return nil, wrap(r, err)
	}
	e, op := r.Event, opOf(r)
	micros := commitTime(e)
	if string(connectorOf(e)) == "mysql" {
		dst = append(dst, c.avroHeads.mysql...)
	} else {
		dst = append(dst, c.avroHeads.mariadb...)
	}
	at := len(dst)
	dst = avro.AppendLong(dst, micros/1000)
	millis := dst[at:]
	if op == 'r' {
		dst = append(dst, p.read...)
	} else {
		dst = append(dst, p.db...)
	}
	at = len(dst)
	dst = avro.AppendLong(append(dst, avro.Present), micros)
	dst = avro.AppendLong(append(dst, avro.Present), micros*1000)
	finerTimes := dst[at:]
	dst = avro.AppendLong(append(dst, p.table...), int64(e.ServerID))
	if t := e.Txn; t == nil || t.GTID.IsZero() {
		dst = append(dst, avro.Null)
	} else {
		dst = avro.Close(t.GTID.Append(avro.Open(append(dst, avro.Present))), len(dst)+1)
	}
	dst = avro.AppendBytes(dst, e.File)
	dst = avro.AppendLong(avro.AppendLong(dst, int64(e.Start)), r.Ordinal-e.Ordinal)
	dst = c.appendAvroMetadata(dst, envelope.Thread, r)
	if len(r.Query) == 0 {
		dst = append(dst, avro.Null)
	} else {
		dst = avro.AppendBytes(append(dst, avro.Present), r.Query)
	}

	if r.TotalOrder == 0 {
		dst = append(dst, avro.Null)
	} else {
		dst = c.appendAvroMetadata(dst, envelope.TransactionID, r) // its branch serves as that of the block
		dst = avro.AppendLong(avro.AppendLong(dst, r.TotalOrder), r.TableOrder)
	}
	dst = append(avro.AppendLong(dst, 1), op, avro.Present)
	return append(append(dst, millis...), finerTimes...), nil
}

// appendAvroUpdate appends both images. It encodes unchanged columns only once.
func (c *Codec) appendAvroUpdate(dst []byte, p *plan, r *event.Row, spans *codec.Spans) (_ []byte, err error) {
	type run struct{ first, end, from, to int } // columns first to end are dst[from:to]
	var buf [8]run
	runs, done, n := buf[:0], 0, len(p.columns)
	dst = append(dst, avro.Present)
	for first := 0; first < n && len(runs) < len(buf) && spans == nil; first++ {
		end := first
		for end < n && r.After[end].Equal(r.Before[end]) {
			end++
		}
		if end == first {
			continue
		}
		if dst, err = c.appendAvroImage(dst, p.columns[done:], r.Before[done:first], nil, nil); err != nil {
			return nil, err
		}
		from := len(dst)
		if dst, err = c.appendAvroImage(dst, p.columns[first:], r.Before[first:end], nil, nil); err != nil {
			return nil, err
		}
		runs = append(runs, run{first, end, from, len(dst)})
		first, done = end, end
	}
	if dst, err = c.appendAvroImage(dst, p.columns[done:], r.Before[done:], nil, spans); err != nil {
		return nil, err
	}
	dst, done = append(dst, avro.Present), 0
	for _, same := range runs {
		if dst, err = c.appendAvroImage(dst, p.columns[done:], r.After[done:same.first], r.Before[done:], nil); err != nil {
			return nil, err
		}
		dst, done = append(dst, dst[same.from:same.to]...), same.end
	}
	return c.appendAvroImage(dst, p.columns[done:], r.After[done:], r.Before[done:], spans)
}

// avroSourceHead returns the fields version, connector and name of source.
func avroSourceHead(connector []byte, name string) []byte {
	return avro.AppendBytes(avro.AppendBytes(avro.AppendBytes(nil, Version), connector), name)
}

// avroSourceDB returns the fields snapshot, db and sequence of source.
func avroSourceDB(snapshot, schema string) []byte {
	const firstBranch = 0 // snapshot has a default, so null comes second
	return append(avro.AppendBytes(avro.AppendBytes([]byte{firstBranch}, snapshot), schema), avro.Null)
}

// appendAvroImage appends the columns of an image, completed from fallback where that is given.
func (c *Codec) appendAvroImage(dst []byte, columns []column, values, fallback []event.Value, spans *codec.Spans) (_ []byte, err error) {
	for i := range values {
		v, at := &values[i], len(dst)
		if v.IsAbsent() && len(fallback) > 0 {
			v = &fallback[i]
		}
		switch {
		case v.IsNull():
			dst = append(dst, avro.Null)
		case v.IsAbsent():
			dst, err = c.appendAvroAbsent(dst, v, &columns[i])
		// The most common encodings save the call of appendAvroValue.
		case columns[i].encoding == utf8 && spans == nil && isASCII(v.Raw()):
			dst = avro.AppendBytes(append(dst, avro.Present), v.Raw())
		case v.Column().Class == event.ClassInt && columns[i].encoding != flag:
			n, _ := v.Int64() // it fails only for other classes
			dst = avro.AppendLong(append(dst, avro.Present), n)
		default:
			if dst, err = c.appendAvroValue(append(dst, avro.Present), v, &columns[i]); spans != nil {
				spans.Add(i, v, at+1, len(dst))
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return dst, nil
}

func (c *Codec) appendAvroAbsent(dst []byte, v *event.Value, col *column) ([]byte, error) {
	switch {
	case col.encoding == blob:
		return c.appendAvroBinary(append(dst, avro.Present), []byte(unavailable)), nil
	case col.absent != nil:
		return avro.AppendBytes(append(dst, avro.Present), unavailable), nil
	case v.Column().Virtual != event.VirtualNone: // no setting makes MariaDB log it
		return append(dst, avro.Null), nil
	}
	// I3: readers would take the value for NULL.
	return nil, &generated.MissingError{Column: v.Column().Name,
		Err: fmt.Errorf("column %q is not in the row image: set binlog_row_image=FULL on the server, or exclude the column", v.Column().Name)}
}
