package govalue

import (
	"database/sql"
	"encoding/json"
	"log/slog"
	"math"
	"math/big"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestAssign(t *testing.T) {
	type status string
	type day time.Time
	now := time.Date(2026, 1, 2, 3, 4, 5, 6000, time.UTC)
	for _, c := range []struct{ value, want any }{
		{int64(-7), int8(-7)}, {uint64(7), uint8(7)}, {int64(7), uint(7)}, {int64(1), true}, {uint64(0), false}, {int64(7), "7"}, {int64(7), new(7)}, {int64(4), slog.LevelWarn},
		{uint64(math.MaxUint64), sql.Null[uint64]{V: math.MaxUint64, Valid: true}}, {uint64(1), sql.NullBool{Bool: true, Valid: true}},
		{float32(0.1), 0.1}, {float32(0.1), sql.NullFloat64{Float64: 0.1, Valid: true}},
		{"1.50", 1.5}, {"1.50", big.NewRat(3, 2)}, {"paid", status("paid")}, {"", []byte{}}, {"", sql.NullString{Valid: true}},
		{"::1", netip.IPv6Loopback()}, {"-838:00:01.5", -838*time.Hour - 1500*time.Millisecond},
		{now, day(now)}, {now, sql.NullTime{Time: now, Valid: true}}, {now, "2026-01-02T03:04:05.000006Z"},
		{nil, (*int)(nil)}, {nil, []byte(nil)}, {nil, sql.NullString{}}, {nil, (*sql.NullString)(nil)},
		{[]byte{1, 2}, [2]byte{1, 2}}, {[]float32{1, 2.5}, []float64{1, 2.5}},
		{json.RawMessage(`{"A": 1}`), struct{ A int }{1}}, {json.RawMessage(`[1]`), "[1]"}, {`[1]`, []int{1}}, {`[1]`, json.RawMessage(`[1]`)},
	} {
		got := reflect.New(reflect.TypeOf(c.want)).Elem()
		if err := assign(got, c.value); err != nil || !reflect.DeepEqual(got.Interface(), c.want) {
			t.Errorf("%#v: got %#v, %v; want %#v", c.value, got, err, c.want)
		}
	}
}

// Each field has neighbors, which a wrong offset or size would change.
func TestCopiersAgreeWithReflection(t *testing.T) {
	values := []any{nil, int64(-7), int64(7), uint64(8), 1.5, "9", time.Unix(5, 0).UTC(), new("x"), (*int64)(nil), []byte("1")}
	for typ := range copiers {
		record := reflect.StructOf([]reflect.StructField{
			{Name: "Left", Type: reflect.TypeFor[byte]()}, {Name: "V", Type: typ}, {Name: "Right", Type: reflect.TypeFor[byte]()},
		})
		got, want := reflect.New(record), reflect.New(record)
		for _, value := range slices.Concat(values, values) {
			err := Scan(map[string]any{"v": value}, got.Interface())
			wantErr := store(want.Elem().Field(1), value)
			if (err == nil) != (wantErr == nil) || !reflect.DeepEqual(got.Interface(), want.Interface()) {
				t.Errorf("%#v into %s: got %v, %v; want %v, %v", value, typ, got, err, want, wantErr)
			}
		}
	}
}

func TestScanCopiesIntoEmbeddedAndRepeatedFields(t *testing.T) {
	type Inner struct{ ID int64 }
	type target struct {
		Kept int64
		Inner
		Name  string
		Alias *string `db:"name"`
	}
	var got target
	err := Scan(map[string]any{"id": int64(1), "name": "x"}, &got)
	if want := (target{Inner: Inner{1}, Name: "x", Alias: new("x")}); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestScanMatchesFields(t *testing.T) {
	type Base struct{ ID, Shadowed int }
	type Skipped struct{ Note int }
	type order struct {
		*Base
		Skipped              `db:"-"`
		CustomerID, Shadowed int
		Sum                  int `db:"Total,omitempty"`
		Kept, hidden         int
		Tags                 map[string]int
	}
	got := order{Kept: 9, Tags: map[string]int{"old": 1}}
	err := Scan(map[string]any{"id": 1, "customer_id": 2, "total": 3, "to_tal": 4, "sum": 5, "note": 6, "hidden": 7, "shadowed": 8, "tags": `{}`}, &got)
	want := order{Base: &Base{ID: 1}, CustomerID: 2, Sum: 3, Shadowed: 8, Kept: 9, hidden: 0, Tags: map[string]int{}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestScanErrors(t *testing.T) {
	type row = map[string]any
	type target struct {
		N  uint8
		At time.Time
	}
	for _, c := range []struct {
		row  row
		dst  any
		want string
	}{
		{row{}, target{}, "pointer to a struct"}, {row{}, (*target)(nil), "pointer to a struct"}, {row{}, nil, "pointer to a struct"},
		{nil, new(target), "nil row"}, {row{"n": nil}, new(target), "NULL"}, {row{"n": int64(256)}, new(target), "out of range"},
		{row{"n": int64(-1)}, new(target), `column "n" into field N`}, {row{"n": "1.5"}, new(target), "uint8"},
		{row{"at": "2026-02-00"}, new(target), "field At"}, {row{"n": 1, "n_": 2}, new(target), "several columns"},
		{row{"n": 1}, new(struct{ *target }), "not exported"},
		{row{"n": uint64(256)}, new(target), "out of range"}, {row{"n": int64(128)}, new(struct{ N int8 }), "out of range"},
	} {
		if err := Scan(c.row, c.dst); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v into %T: %v, want %q", c.row, c.dst, err, c.want)
		}
	}
}

// A row's result does not depend on the rows that were scanned into its type before.
func TestScanRowsWithChangingColumns(t *testing.T) {
	type row = map[string]any
	type target struct{ A, B int }
	steps := []struct {
		row       row
		want      target
		ambiguous bool
	}{
		{row: row{}},
		{row: row{"a": 1}, want: target{A: 1}},
		{row: row{"b": 2}, want: target{B: 2}},
		{row: row{"a": 3, "c": 4}, want: target{A: 3}},
		{row: row{"a": 5, "c": 6}, want: target{A: 5}},
		{row: row{"a": 7, "B_": 8}, want: target{7, 8}},
		{row: row{"a": 1, "a_": 2}, ambiguous: true},
	}
	for _, first := range steps {
		for _, second := range steps {
			_ = Scan(first.row, new(target))
			var got target
			err := Scan(second.row, &got)
			if (err != nil) != second.ambiguous || err == nil && got != second.want {
				t.Errorf("%v after %v: got %+v, %v", second.row, first.row, got, err)
			}
		}
	}
}
