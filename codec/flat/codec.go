// Package flat encodes a row as one JSON object with readable values and
// optional metadata fields. Values and DDL messages use Maxwell's notation.
package flat

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/codec/internal/plans"
	"github.com/binlogmq/binlogmq/codec/maxwell"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/pgname"
)

// Values of Options.Deletes.
const (
	Tombstone = "tombstone" // only the tombstone of the key tombstones; a row without a key is flagged instead
	Flag      = "flag"      // the old row; every row has the field "deleted"
	Drop      = "drop"      // no message
)

// Options configures a [Codec].
type Options struct {
	config.Flat // Postgres needs the Location UTC

	Location   *time.Location // time zone of TIMESTAMP values; nil is UTC
	KeyOffsets bool           // as in maxwell.Options
	Logger     *slog.Logger   // gets one warning for each column of which the format changes a value; may be nil
}

// Codec writes flat rows. It is safe for concurrent use.
type Codec struct {
	o        Options
	notation *maxwell.Codec
	metadata []metadataField
	deleted  []byte // the field of a deleted row, with its comma
	live     []byte // the same for other rows; empty unless all rows are flagged
	plans    *plans.Cache[maxwell.Values]
}

var (
	_ codec.Flattener = (*Codec)(nil)
	_ codec.Describer = (*Codec)(nil)
)

// New returns a codec, or an error that names the invalid option.
func New(o Options) (*Codec, error) {
	if o.Prefix == nil {
		return nil, errors.New("flat: prefix: a value is required")
	}
	notation, err := maxwell.New(maxwell.Options{
		Maxwell: config.Maxwell{Nulls: new(true)}, Flat: o.Flat, Location: o.Location, KeyOffsets: o.KeyOffsets, Logger: o.Logger,
	})
	if err != nil {
		return nil, err
	}
	c := &Codec{o: o, notation: notation, deleted: append(label(*o.Prefix+"deleted"), "true"...)}
	switch o.Deletes {
	case Flag:
		c.live = append(label(*o.Prefix+"deleted"), "false"...)
	case Tombstone, Drop:
	default:
		return nil, fmt.Errorf("flat: deletes: %q is not tombstone, flag or drop", o.Deletes)
	}
	for i, name := range o.Metadata {
		if metadataWriters[name] == nil || slices.Contains(o.Metadata[:i], name) {
			return nil, fmt.Errorf("flat: metadata: %q is unknown or repeated", name)
		}
		c.metadata = append(c.metadata, metadataField{label(*o.Prefix + name), metadataWriters[name]})
	}
	c.plans = plans.New(func(t *event.Table) (*maxwell.Values, int) { return notation.Values(t, o.Decimal == "string") })
	return c, nil
}

// label returns `,"name":`.
func label(name string) []byte { return append(jsonwrite.AppendString([]byte{','}, []byte(name)), ':') }

// WritesJSON implements [codec.JSONWriter].
func (c *Codec) WritesJSON() bool { return true }

// OmitsDeletes implements [codec.Flattener].
func (c *Codec) OmitsDeletes(keyed bool) bool {
	return c.o.Deletes == Drop || c.o.Deletes == Tombstone && keyed
}

// Describe implements [codec.Describer]. It rejects a column that has the name
// of another field.
func (c *Codec) Describe(t, _ *event.Table, key []int) (codec.Schemas, error) {
	columns := map[string]string{} // by field
	for i := range t.Columns {
		col := &t.Columns[i]
		field := c.fieldName(col)
		if other := columns[field]; other != "" && other != col.Name {
			return codec.Schemas{}, &codec.OptionError{Option: "flat.postgres",
				Problem: fmt.Sprintf("columns %q and %q both become field %q", other, col.Name, field), Fix: "exclude one of the columns"}
		}
		columns[field] = col.Name
	}
	added := c.o.Metadata
	if !c.OmitsDeletes(len(key) > 0) {
		added = append([]string{"deleted"}, added...)
	}
	for _, name := range added {
		name = *c.o.Prefix + name
		if columns[name] != "" {
			return codec.Schemas{}, &codec.OptionError{Option: "flat.prefix",
				Problem: fmt.Sprintf("the added field %q collides with a column", name), Fix: "choose another prefix, or exclude the column"}
		}
	}
	return codec.Schemas{}, nil
}

func (c *Codec) fieldName(col *event.Column) string {
	if c.o.Postgres {
		return pgname.Bare(col.Name)
	}
	return col.Name
}

// DescribeDDL implements [codec.Describer].
func (c *Codec) DescribeDDL() codec.Schemas { return codec.Schemas{} }

// AppendRow implements [codec.Codec]. Columns missing from the after image come
// from the before image. Columns in neither image are omitted.
func (c *Codec) AppendRow(dst []byte, r *event.Row) ([]byte, error) { return c.appendRow(dst, r, nil) }

func (c *Codec) appendRow(dst []byte, r *event.Row, spans *codec.Spans) (_ []byte, err error) {
	if n := len(r.Table.Columns); len(r.Values()) != n || len(r.Before) != 0 && len(r.Before) != n {
		return nil, codec.RowError("flat", r, fmt.Errorf("%d and %d values for %d columns", len(r.Before), len(r.After), n))
	}
	start := len(dst)
	if dst, err = c.plans.Get(r.Table).AppendObject(dst, r, spans); err != nil {
		return nil, codec.RowError("flat", r, err)
	}
	dst = dst[:len(dst)-1] // reopen the object
	if r.Op == event.Delete {
		dst = append(dst, c.deleted...)
	} else {
		dst = append(dst, c.live...)
	}
	for _, field := range c.metadata {
		dst = field.write(append(dst, field.label...), r)
	}
	if dst = append(dst, '}'); dst[start+1] == ',' { // the image has no columns
		dst = slices.Delete(dst, start+1, start+2)
	}
	return dst, nil
}

// AppendKey implements [codec.Codec]. The key is an object of the given
// columns. A table without key columns has no key.
func (c *Codec) AppendKey(dst []byte, r *event.Row, key []int) ([]byte, error) {
	if len(key) == 0 {
		return dst, nil
	}
	p, start := c.plans.Get(r.Table), len(dst)
	for _, k := range key {
		v, err := codec.KeyValue(r, k)
		if err == nil {
			dst, err = p.AppendField(dst, k, v)
		}
		if err != nil {
			return nil, codec.RowError("flat", r, err)
		}
	}
	dst[start] = '{' // replaces the first comma
	return append(dst, '}'), nil
}

// AppendDDL implements [codec.Codec].
func (c *Codec) AppendDDL(dst []byte, e *event.Event) ([]byte, error) {
	return c.notation.AppendDDL(dst, e)
}

// AppendStub implements [codec.Codec].
func (c *Codec) AppendStub(dst []byte, r *event.Row, key []int, room int) ([]byte, error) {
	return codec.AppendCut("flat", dst, r, key, room, c.appendRow, c.plans.Get(r.Table).Stub)
}

// AppendDDLStub implements [codec.Codec].
func (c *Codec) AppendDDLStub(dst []byte, e *event.Event, room int) ([]byte, error) {
	return c.notation.AppendDDLStub(dst, e, room)
}
