package transform

import (
	"cmp"
	"hash"
	"slices"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/event"
)

// Buffer is the reusable memory of one goroutine. The zero value is ready. A
// row that a call returns is valid until the next call with the same Buffer.
type Buffer struct {
	row           event.Row
	before, after []event.Value
	text, scratch []byte
	hashes        map[*hasher]hash.Hash
	variables     variables
	former        event.Row // an update's row without its after image
}

// Projection derives rows of Table from source rows. Codecs see only these, so
// no part of a message can contain a protected value.
type Projection struct {
	Table *event.Table
	Key   []int // the columns of Table that are in the message key
	Names Names // nil unless a rule renames or computes columns

	onlyRenames bool // the source's images are also those of Table
	computed    []*computed

	from   []int // the source index of each column, or computedSource
	edits  []edit
	origin []byte // the value of a route's key field, which is the last column
}

// edit replaces the values of one column.
type edit struct {
	treatment
	index   int
	convert bool // the logged bytes are not the content
}

func newProjection(t *event.Table, to Routing) *Projection {
	return &Projection{Table: &event.Table{Schema: t.Schema, Name: t.Name, Caseless: t.Caseless, ServerVersion: t.ServerVersion, SchemaName: to.SchemaName}}
}

func (p *Projection) add(source int, c *event.Column, how treatment) error {
	out := *c
	if how.action != included {
		var err error
		if out, err = editedColumn(c, how); err != nil {
			return err
		}
		p.edits = append(p.edits, edit{how, len(p.from), !loggedAsContent(c)})
	}
	p.from, p.Table.Columns = append(p.from, source), append(p.Table.Columns, out)
	return nil
}

// tableOr returns the projected table, or source if p is nil.
func (p *Projection) tableOr(source *event.Table) *event.Table {
	if p == nil {
		return source
	}
	return p.Table
}

// indexes maps source indexes to those of the remaining columns.
func (p *Projection) indexes(source []int) (kept []int) {
	for _, i := range source {
		if at := slices.Index(p.from, i); at >= 0 {
			kept = append(kept, at)
		}
	}
	return kept
}

// Reads reports whether the values of a source column are published, or are an input of some that are. p may be nil.
func (p *Projection) Reads(source int) bool {
	return p == nil || slices.Contains(p.from, source) || slices.ContainsFunc(p.computed, func(c *computed) bool { return slices.Contains(c.inputs, source) })
}

// Computed returns the indexes of the computed columns in Table. p may be nil.
func (p *Projection) Computed() (columns []int) {
	for i := 0; p != nil && i < len(p.computed); i++ {
		columns = append(columns, p.computed[i].index)
	}
	return columns
}

// Same reports whether two projections of one table with one route and the same renames give the
// same rows. A nil projection equals one that only selects the columns in all.
func (p *Projection) Same(o *Projection, all []int) bool {
	identity := &Projection{from: all}
	p, o = cmp.Or(p, identity), cmp.Or(o, identity)
	sameResults := slices.EqualFunc(p.computed, o.computed, func(a, b *computed) bool { return a.rule == b.rule })
	return sameResults && slices.Equal(p.from, o.from) && slices.EqualFunc(p.edits, o.edits, func(a, b edit) bool { return a.index == b.index && a.same(b.treatment) })
}

// LacksSecret reports whether p hashes a column for a saved rule whose secret
// is no longer configured. Its hashes then have only the right length.
func (p *Projection) LacksSecret() bool {
	return p != nil && slices.ContainsFunc(p.edits, func(e edit) bool {
		return e.action == hashed && e.rule.SecretCheck != "" && e.rule.HashSecret == ""
	})
}

// Row projects both images of r.
func (p *Projection) Row(r *event.Row, b *Buffer) (_ *event.Row, err error) {
	b.row, b.text = *r, b.text[:0]
	b.row.Table = p.Table
	if p.onlyRenames {
		return &b.row, nil
	}
	if r.Before != nil {
		b.before = p.pick(b.before, r.Before)
		b.row.Before, err = b.before, p.edit(b.before, b)
	}
	if r.After != nil && err == nil {
		b.after = p.pick(b.after, r.After)
		b.row.After, err = b.after, p.edit(b.after, b)
	}
	if len(p.computed) == 0 || err != nil {
		return &b.row, err
	}
	if err = p.compute(b.row.Values(), r, b); err == nil && r.Op == event.Update {
		b.former = event.Row{Event: r.Event, Op: event.Insert, After: r.Before}
		err = p.compute(b.before, &b.former, b)
	}
	return &b.row, err
}

// KeyRow projects the values that identify r.
func (p *Projection) KeyRow(r *event.Row, b *Buffer) (*event.Row, error) {
	values := b.after[:0]
	for _, i := range p.from {
		values = append(values, *NewestValue(r, i))
	}
	if len(p.Table.Columns) > len(values) {
		values = append(values, event.NewValue(&p.Table.Columns[len(values)], p.origin))
	}
	b.row, b.after, b.text = *r, values, b.text[:0]
	b.row.Table, b.row.Before, b.row.After = p.Table, values, values
	return &b.row, p.edit(values, b)
}

// NewestValue returns a column's newest value. An after image may omit unchanged columns.
func NewestValue(r *event.Row, i int) *event.Value {
	if r.Op == event.Delete || r.Op == event.Update && r.After[i].IsAbsent() {
		return &r.Before[i]
	}
	return &r.After[i]
}

func (p *Projection) pick(dst, image []event.Value) []event.Value {
	dst = slices.Grow(dst[:0], len(p.from))[:len(p.from)]
	for i, from := range p.from {
		dst[i] = image[max(from, 0)] // compute overwrites a computedSource
	}
	return dst
}

func (p *Projection) edit(values []event.Value, b *Buffer) (err error) {
	for i := range p.edits {
		e := &p.edits[i]
		v, column := &values[e.index], &p.Table.Columns[e.index]
		if v.IsAbsent() || v.IsNull() && e.action != masked {
			continue
		}
		content, start := v.Raw(), len(b.text)
		if e.convert && e.action != masked {
			if b.text, err = v.AppendText(b.text); err != nil {
				return err
			}
			content = b.text[start:]
		}
		switch {
		case e.action == masked:
			content = e.rule.mask
		case e.action == hashed:
			content = e.rule.hasher.sum(content, e.length, b)
		case isBinary(column):
			content = content[:min(len(content), e.length)]
		default:
			content = truncateText(content, e.length, e.rule.TruncateUTF16)
		}
		*v = event.NewValue(column, content)
	}
	return nil
}

// truncateText keeps limit characters or UTF-16 units. It never splits a character.
func truncateText(text []byte, limit int, inUTF16 bool) []byte {
	if len(text) <= limit {
		return text
	}
	end := 0
	for end < limit && text[end] < utf8.RuneSelf {
		end++
	}
	for limit -= end; limit > 0 && end < len(text); limit-- {
		r, size := utf8.DecodeRune(text[end:])
		if inUTF16 && utf16.RuneLen(r) == 2 {
			if limit--; limit == 0 {
				break
			}
		}
		end += size
	}
	return text[:end]
}
