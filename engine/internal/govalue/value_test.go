package govalue

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/event"
)

// The tests of package engine convert the other types from real servers.
func TestVector(t *testing.T) {
	column := &event.Column{Name: "v", Class: event.ClassVector}
	row, err := new(Converter).Row([]event.Value{event.NewValue(column, []byte{0, 0, 0x80, 0x3f, 0, 0, 0x20, 0x40})}, nil)
	if err != nil || !reflect.DeepEqual(row["v"], []float32{1, 2.5}) {
		t.Errorf("got %v, %v", row, err)
	}
}

// plainValue converts a value by way of its text. It returns false for a number.
func plainValue(t *testing.T, v *event.Value) (any, bool) {
	text, err := v.AppendText([]byte{})
	if err != nil {
		t.Fatal(err)
	}
	switch v.Column().Class {
	case event.ClassInt, event.ClassUint, event.ClassYear, event.ClassBit, event.ClassFloat, event.ClassDouble, event.ClassVector:
		return nil, false
	case event.ClassBinary, event.ClassVarbinary, event.ClassBlob, event.ClassGeometry:
		return text, true
	case event.ClassJSON:
		return json.RawMessage(text), true
	case event.ClassDate:
		return date(time.DateOnly, string(text)), true
	case event.ClassDatetime, event.ClassTimestamp:
		return date(time.DateTime, string(text)), true
	}
	return string(text), true
}

// checkValues compares only after it has converted all, so it also notices a reused buffer.
func checkValues(t *testing.T, values []event.Value) {
	var c Converter
	got := make([]any, len(values))
	for i := range values {
		var err error
		if got[i], err = c.convert(&values[i]); err != nil {
			t.Fatal(err)
		}
	}
	for i := range values {
		if want, ok := plainValue(t, &values[i]); ok && !reflect.DeepEqual(got[i], want) {
			t.Fatalf("%s %x: got %#v, want %#v", values[i].Column().SQLType, values[i].Raw(), got[i], want)
		}
	}
}

// Only the boxed values keep their blocks alive, while other blocks are collected and their memory is reused.
func TestKeptValuesStayIntact(t *testing.T) {
	var b boxer
	var got, want []any
	for i := range 20_000 {
		text := bytes.Repeat([]byte{byte(i)}, i%70)
		boxed := [...]any{b.text(text), b.number(int64(-i)), b.number(uint64(i) << 40), b.number(float64(i) / 3)}
		plain := [...]any{string(text), int64(-i), uint64(i) << 40, float64(i) / 3}
		clear(text)
		if i%13 == 0 {
			got = append(got, boxed[i%4])
			want = append(want, plain[i%4])
		}
		if i%2000 == 0 {
			runtime.GC()
		}
	}
	if !slices.Equal(got, want) {
		t.Error("a kept value has changed")
	}
}

func TestKeptRowsStayIntact(t *testing.T) {
	images, record := wideImages(t, 50)
	var c Converter
	var rows []map[string]any
	for _, image := range images {
		row, err := c.Row(image, nil)
		if err != nil {
			t.Fatal(err)
		}
		rows = append(rows, row)
		scanned := reflect.New(record)
		if err := Scan(row, scanned.Interface()); err != nil {
			t.Fatal(err)
		}
		if label := scanned.Elem().Field(3); !label.IsNil() {
			label.Elem().SetString("the caller owns this")
		}
	}
	runtime.GC()
	for i, image := range images {
		for _, v := range image {
			var got, want string
			if value := rows[i][v.Column().Name]; value != nil {
				got = fmt.Sprint(value)
			}
			if text, err := v.AppendText(nil); err == nil {
				want = string(text)
			}
			if got != want {
				t.Fatalf("row %d, %s: got %q, want %q", i, v.Column().Name, got, want)
			}
		}
	}
}

func TestValuesEqualTheirText(t *testing.T) {
	var values []event.Value
	for _, c := range codectest.Cases() {
		column := &codectest.Table(t, c).Columns[2]
		for _, edge := range c.Edges {
			values = append(values, event.NewValue(column, edge.Raw))
		}
	}
	checkValues(t, values)
}

func TestTimesEqualTheirText(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	var values []event.Value
	for digits := range 7 {
		columns := codectest.Compile(t, &event.Table{Schema: "s", Name: "t", Columns: []event.Column{
			{Name: "day", Type: event.TypeDate},
			{Name: "moment", Type: event.TypeDatetime2, Meta: uint16(digits)},
			{Name: "instant", Type: event.TypeTimestamp2, Meta: uint16(digits)},
		}}).Columns
		for range 2000 {
			var fraction int64
			for range digits {
				fraction = 10*fraction + r.Int64N(10)
			}
			if digits%2 == 1 {
				fraction *= 10
			}
			tail := codectest.Be(fraction, (digits+1)/2)
			year := []int64{0, 1, 1900, 2000, r.Int64N(10000)}[r.IntN(5)]
			month, day := r.Int64N(13), r.Int64N(32)
			moment := 1<<39 | (year*13+month)<<22 | day<<17 | r.Int64N(24)<<12 | r.Int64N(60)<<6 | r.Int64N(60)
			values = append(values,
				event.NewValue(&columns[0], codectest.Le(year<<9|month<<5|day, 3)),
				event.NewValue(&columns[1], append(codectest.Be(moment, 5), tail...)),
				event.NewValue(&columns[2], append(codectest.Be(r.Int64N(1<<32)>>r.IntN(33), 4), tail...)))
		}
	}
	checkValues(t, values)
}
