package govalue

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/event"
)

// wideImages returns images of 150 short columns, and a struct type with a field for each.
func wideImages(t testing.TB, count int) (images [][]event.Value, record reflect.Type) {
	r := rand.New(rand.NewPCG(1, 1))
	number := func(below int64) func() []byte {
		return func() []byte { return codectest.Le(r.Int64N(below), 4) }
	}
	word := func() []byte { return fmt.Append(nil, r.Int64N(1e8)>>r.IntN(24)) }
	integer := event.Column{Type: event.TypeLong}
	text := event.Column{Type: event.TypeVarchar, Meta: 64, Charset: "utf8mb4"}
	kinds := []struct {
		name   string
		column event.Column
		field  reflect.Type
		raw    func() []byte
	}{
		{"item_count", integer, reflect.TypeFor[int64](), number(100_000)},
		{"code", text, reflect.TypeFor[string](), word},
		{"flag", integer, reflect.TypeFor[int64](), number(2)},
		{"optional_label", text, reflect.TypeFor[*string](), word},
		{"level", integer, reflect.TypeFor[int64](), number(1000)},
	}
	table := &event.Table{Schema: "s", Name: "wide"}
	var fields []reflect.StructField
	for i := range 150 {
		kind := kinds[i%len(kinds)]
		kind.column.Name = fmt.Sprintf("%s_%d", kind.name, i)
		table.Columns = append(table.Columns, kind.column)
		fields = append(fields, reflect.StructField{Name: strings.ToUpper(kind.column.Name), Type: kind.field})
	}
	codectest.Compile(t, table)
	for range count {
		var image []event.Value
		for i := range table.Columns {
			kind := kinds[i%len(kinds)]
			if kind.field.Kind() == reflect.Pointer && r.IntN(8) == 0 {
				image = append(image, event.NewNull(&table.Columns[i]))
			} else {
				image = append(image, event.NewValue(&table.Columns[i], kind.raw()))
			}
		}
		images = append(images, image)
	}
	return images, reflect.StructOf(fields)
}

func BenchmarkScanWideRow(b *testing.B) {
	images, record := wideImages(b, 64)
	var c Converter
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		row, err := c.Row(images[i%len(images)], nil)
		if err == nil {
			err = Scan(row, reflect.New(record).Interface())
		}
		if err != nil {
			b.Fatal(err)
		}
	}
}
