package client

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
)

// checkColumns decodes messages in turn as the first column of a row, and compares each with its
// decoding from scratch.
func checkColumns(t *testing.T, messages ...[]byte) {
	t.Helper()
	var p parser
	for _, message := range messages {
		want, _, _, wantErr := new(parser).parseColumn(message)
		row := Row{After: make([]Column, 0, 1)} // only an image with room takes remembered forms
		b := appendMessage(nil, 2, message)
		err := p.parseRow(b, &row)
		clear(b) // neither the row nor the parser may alias it
		if (err == nil) != (wantErr == nil) || err == nil && row.After[0] != want {
			t.Fatalf("%x among %x: got %+v, %v; want %+v, %v", message, messages, row.After, err, want, wantErr)
		}
	}
}

func appendMessage(dst []byte, number protowire.Number, message []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(dst, number, protowire.BytesType), message)
}

// Each message differs from the one before it by a field, which may be repeated, misplaced or malformed.
func TestEarlierRowsChangeNoColumn(t *testing.T) {
	fields := [][]byte{
		appendNumber(nil, 1, 3), appendNumber(nil, 1, 300), appendNumber(nil, 2, -5), appendNumber(nil, 4, 1),
		appendNumber(nil, 5, 1), appendNumber(nil, 6, 0), appendNumber(nil, 6, 1), appendNumber(nil, 8, 1),
		appendString(nil, 3, "id"), appendString(nil, 3, "idle"), appendString(nil, 10, "int"), appendString(nil, 10, "bit"),
		appendString(nil, 8, "1"), appendString(nil, 8, "\x52\x03int"), appendString(nil, 8, strings.Repeat("x", maxForm)),
		{0x42, 0x81, 0, 'x'}, {0x42, 0x81, 0x80, 0, 'y'}, {0xc2, 0, 1, 'z'}, {0x42, 0}, {0x42, 5}, {0x42}, {0x45, 1, 2, 3, 4}, nil, nil, nil,
	}
	r := rand.New(rand.NewPCG(1, 1))
	for range 3000 {
		parts := [][]byte{fields[0], fields[8], fields[5], fields[12], fields[10], nil}
		var messages [][]byte
		for range 12 {
			messages = append(messages, bytes.Join(parts, nil))
			parts[r.IntN(len(parts))] = fields[r.IntN(len(fields))]
		}
		checkColumns(t, messages...)
	}
}

func FuzzColumns(f *testing.F) {
	f.Add([]byte("\x1a\x02id\x42\x011\x52\x03int"), []byte("\x1a\x02id\x42\x0222\x52\x03int"))
	f.Fuzz(func(t *testing.T, first, second []byte) { checkColumns(t, first, second, second, first) })
}

func TestRowsOfChangingWidth(t *testing.T) {
	var p parser
	for _, width := range []int{3, maxColumns + 2, 1, 0, 150, 150} {
		var b []byte
		var want []Column
		for i := range width {
			b = appendMessage(b, 1, appendString(appendNumber(nil, 1, int64(i)), 8, "some value here"))
			want = append(want, Column{Index: i, Value: "some value here"})
		}
		var row Row
		if err := p.parseRow(b, &row); err != nil || !slices.Equal(row.Before, want) || row.After != nil {
			t.Fatalf("%d columns: got %d and %d, %v", width, len(row.Before), len(row.After), err)
		}
		if cap(row.Before) > 2*width || len(p.before.withValue) > maxColumns {
			t.Errorf("%d columns: the row has room for %d, and the parser for %d", width, cap(row.Before), len(p.before.withValue))
		}
	}
}

// wideChange returns a RowChange with updates of 150 short columns, and its rows.
func wideChange(r *rand.Rand, count int) (store []byte, rows []Row) {
	image := func(b []byte, number protowire.Number) (_ []byte, columns []Column) {
		for i := range 150 {
			c := Column{Index: i, SQLType: 12, Name: fmt.Sprint("some_column_", i), Null: i%5 == 3 && r.IntN(8) == 0, MySQLType: "varchar(16)"}
			message := appendString(appendNumber(appendNumber(nil, 1, int64(i)), 2, 12), 3, c.Name)
			if c.Null {
				message = appendNumber(message, 6, 1)
			} else {
				c.Value = fmt.Sprint(r.IntN(1e8) >> r.IntN(24))
			}
			b = appendMessage(b, number, appendString(appendString(message, columnValue, c.Value), 10, c.MySQLType))
			columns = append(columns, c)
		}
		return b, columns
	}
	for range count {
		b, before := image(nil, rowBefore)
		b, after := image(b, rowAfter)
		store = appendMessage(store, 12, b)
		rows = append(rows, Row{before, after})
	}
	return store, rows
}

func TestKeptRowsStayIntact(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	var got, want []Row
	for range 20 {
		store, rows := wideChange(r, 3)
		change, err := ParseRowChange(store)
		if err != nil {
			t.Fatal(err)
		}
		clear(store)
		clear(change.Rows[2].After) // the caller owns it
		clear(rows[2].After)
		got = append(got, change.Rows...)
		want = append(want, rows...)
	}
	if !reflect.DeepEqual(got, want) {
		t.Error("the kept rows differ from those that were sent")
	}
}

func BenchmarkParseWideRows(b *testing.B) {
	store, _ := wideChange(rand.New(rand.NewPCG(1, 1)), 6)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := ParseRowChange(store); err != nil {
			b.Fatal(err)
		}
	}
}
