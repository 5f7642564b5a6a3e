package sqlvalue_test

import (
	"bytes"
	"testing"

	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/sqlvalue"
)

// parsedColumns returns the plain columns of every class that Parse supports.
func parsedColumns(t testing.TB) (columns []*event.Column, edges [][]codectest.Edge) {
	for _, c := range codectest.Cases() {
		switch column := &codectest.Table(t, c).Columns[2]; column.Class {
		case event.ClassJSON, event.ClassVector, event.ClassGeometry:
		default:
			columns, edges = append(columns, sqlvalue.Plain(column)), append(edges, c.Edges)
		}
	}
	return columns, edges
}

func TestParseInvertsAppendText(t *testing.T) {
	columns, edges := parsedColumns(t)
	for i, c := range columns {
		for _, e := range edges[i] {
			v, ok := sqlvalue.Parse(c, []byte(e.Text))
			if got, err := v.AppendText(nil); !ok || err != nil || string(got) != e.Text {
				t.Errorf("%s %q: got %q, %t, %v", c.SQLType, e.Text, got, ok, err)
			}
		}
		for n := range sqlvalue.Samples {
			if _, ok := sqlvalue.Parse(c, sqlvalue.Sample(c, n)); !ok {
				t.Errorf("%s cannot hold its sample %q", c.SQLType, sqlvalue.Sample(c, n))
			}
		}
	}
}

func TestParseNeverRounds(t *testing.T) {
	for _, c := range []struct {
		column     event.Column
		fits, lost string
	}{
		{event.Column{Type: event.TypeTiny}, "-128.00", "128"},
		{event.Column{Type: event.TypeLong, Unsigned: true}, "4294967295", "-1"},
		{event.Column{Type: event.TypeLong}, "10", "1.5"},
		{event.Column{Type: event.TypeNewDecimal, Meta: 4<<8 | 2}, "12.3400", "12.345"},
		{event.Column{Type: event.TypeNewDecimal, Meta: 4<<8 | 2}, "99", "100"},
		{event.Column{Type: event.TypeDate}, "2024-02-29 00:00:00.000", "2024-02-29 00:00:01"},
		{event.Column{Type: event.TypeDatetime2, Meta: 1}, "2024-02-29 01:02:03.500000", "2024-02-29 01:02:03.55"},
		{event.Column{Type: event.TypeBit, Meta: 4}, "15", "16"},
		{event.Column{Type: event.TypeString, Meta: 2, Charset: "binary"}, "ab\x00\x00", "abc"},
		{event.Column{Type: event.TypeEnum, Meta: 1, Members: []string{"a"}}, "a", "b"},
	} {
		column := &codectest.Compile(t, &event.Table{Columns: []event.Column{c.column}}).Columns[0]
		_, fits := sqlvalue.Parse(column, []byte(c.fits))
		if _, rounds := sqlvalue.Parse(column, []byte(c.lost)); !fits || rounds {
			t.Errorf("%s: holds %q: %t; holds %q: %t", column.SQLType, c.fits, fits, c.lost, rounds)
		}
	}
}

func FuzzParse(f *testing.F) {
	columns, edges := parsedColumns(f)
	for i := range columns {
		f.Add(uint(i), []byte(edges[i][0].Text))
	}
	f.Fuzz(func(t *testing.T, i uint, text []byte) {
		c := columns[i%uint(len(columns))]
		v, ok := sqlvalue.Parse(c, text)
		if !ok || c.Class == event.ClassChar { // it does not validate UTF-8
			return
		}
		shown, err := v.AppendText(nil)
		if again, ok := sqlvalue.Parse(c, shown); err != nil || !ok || !bytes.Equal(again.Raw(), v.Raw()) {
			t.Errorf("%s: %q is shown as %q (%v), which is another value", c.SQLType, text, shown, err)
		}
	})
}
