package transform

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/value/sqlvalue"
)

// compute fills in the computed columns of an image, which has the newest values of r.
func (p *Projection) compute(values []event.Value, r *event.Row, b *Buffer) (err error) {
	isRepairDelete := r.Op == event.Delete && r.Event.Snapshot() != nil
	for _, c := range p.computed {
		column := &p.Table.Columns[c.index]
		if isRepairDelete && c.form != constantForm {
			values[c.index] = lastResult(r, column)
		} else if values[c.index], err = c.value(r, column, b); err != nil {
			return err
		}
	}
	return nil
}

// lastResult returns a value for a repair's delete. Its row was rebuilt from the key's last message, which
// need not show the inputs: {n: "n * 2"} has replaced its own. So the repair also brings that message's results.
func lastResult(r *event.Row, column *event.Column) event.Value {
	var key []event.Value
	for _, i := range r.Table.WithUniqueKey().Key {
		key = append(key, r.Before[i])
	}
	raw, found := r.Event.Snapshot().Computed[ResultID(key, column)]
	switch {
	case found:
	case column.Nullable:
		return event.NewNull(column)
	default:
		raw, _ = sqlvalue.AppendRaw(nil, column, []byte("0")) // text and bytes stay empty
	}
	return event.NewValue(column, raw)
}

// ResultID names a computed value in [event.Snapshot.Computed], given its row's primary key. It is stored.
// It includes the column's type, because the rules may change before the repair is published.
func ResultID(key []event.Value, column *event.Column) string {
	id := fmt.Appendf(nil, "%q %q %q", column.Name, column.SQLType, column.Charset)
	for i := range key {
		id = fmt.Appendf(id, " %x", key[i].Raw())
	}
	return fmt.Sprintf("%.12x", sha256.Sum256(id))
}

// value returns the result for the newest values of r. Its bytes may be in b.text.
func (c *computed) value(r *event.Row, column *event.Column, b *Buffer) (_ event.Value, err error) {
	// Even an input that this row does not need counts. Otherwise an update could have a
	// result before and none after, which codecs take for an unchanged one.
	var input *event.Value
	for _, i := range c.inputs {
		input = NewestValue(r, i)
		if input.IsAbsent() {
			return event.NewAbsent(column), nil
		}
	}
	start := len(b.text)
	if c.formula != nil {
		if text, ok := c.appendFormula(b.text, r, column); ok {
			b.text = text
			return event.NewValue(column, text[start:]), nil
		}
	}
	switch {
	case c.form == constantForm:
		return event.NewValue(column, c.constant), nil
	case c.form == generalForm:
		result, err := c.run(r, &b.variables, errcode.SinkComputeFailed, "n != 0 ? total / n : 0")
		if err != nil {
			return event.Value{}, err
		}
		nullInput := b.variables.sawNull && !c.handlesNull
		if result == types.NullValue || nullInput {
			return event.NewNull(column), nil
		}
		var fits bool
		if b.text, fits = appendResult(b.text, column, result); !fits {
			return event.Value{}, errcode.SinkComputeFailed.Errorf("%s: the result does not fit %s", c.rule.locate(c.rule.field), column.SQLType).
				WithFix("guard the operation")
		}
	case input.IsNull():
		return event.NewNull(column), nil
	case c.form == copyForm:
		return event.NewValue(column, input.Raw()), nil
	default:
		b.text, err = input.AppendText(b.text)
	}
	return event.NewValue(column, b.text[start:]), err
}

// appendResult appends a result in the form of [event.Value.Raw].
func appendResult(dst []byte, column *event.Column, result ref.Val) (_ []byte, fits bool) {
	switch v := result.(type) {
	case types.Int:
		return binary.LittleEndian.AppendUint64(dst, uint64(v)), true
	case types.Uint:
		return binary.LittleEndian.AppendUint64(dst, uint64(v)), true
	case types.Double:
		f := float64(v)
		return binary.LittleEndian.AppendUint64(dst, math.Float64bits(f)), !math.IsNaN(f) && !math.IsInf(f, 0)
	case types.Bool:
		if v {
			return append(dst, 1), true
		}
		return append(dst, 0), true
	case types.String:
		return append(dst, v...), true
	case types.Bytes:
		return append(dst, v...), true
	case exact:
		return sqlvalue.AppendRaw(dst, column, []byte(v.text()))
	}
	return dst, false
}
