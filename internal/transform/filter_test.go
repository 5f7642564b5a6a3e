package transform

import (
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/event"
)

func text(s string) codectest.Cell   { return codectest.V([]byte(s)) }
func integer(n int64) codectest.Cell { return codectest.V(codectest.Le(n, 4)) }

func compile(t testing.TB, r Rules) *Program {
	t.Helper()
	p, err := Compile(r)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// typedRow has a column of each type that rules distinguish.
func typedRow(t testing.TB) *event.Row {
	table := &event.Table{Schema: "shop", Name: "t", Key: []int{0}}
	var cells []codectest.Cell
	add := func(name string, c event.Column, cell codectest.Cell) {
		c.Name = name
		table.Columns, cells = append(table.Columns, c), append(cells, cell)
	}
	long, varchar, money := event.Column{Type: event.TypeLong}, textColumn("", 20), event.Column{Type: event.TypeNewDecimal, Meta: 30<<8 | 2}
	add("id", long, integer(7))
	add("big", event.Column{Type: event.TypeLongLong, Unsigned: true}, codectest.V(codectest.Le(-1, 8)))
	add("price", money, codectest.V(codectest.Decimal("0.10", 30, 2)))
	add("total", money, codectest.V(codectest.Decimal("-12345678901234567890.01", 30, 2)))
	add("ratio", event.Column{Type: event.TypeFloat, Meta: 4}, codectest.V(binary.LittleEndian.AppendUint32(nil, math.Float32bits(1.1))))
	add("Name", varchar, text("alice"))
	add("emoji", varchar, text("a😀b"))
	add("größe", event.Column{Type: event.TypeVarchar, Meta: 20, Charset: "latin1"}, text("gr\xfc\xdfe"))
	add("type", event.Column{Type: event.TypeEnum, Meta: 1, Members: []string{"new", "paid"}}, text("\x02"))
	add("day", event.Column{Type: event.TypeDate}, codectest.V(codectest.Le(2026<<9|1<<5|31, 3)))
	add("token", event.Column{Type: event.TypeString, Meta: 3, Charset: "binary"}, text("\xffa"))
	add("no_int", long, codectest.Null)
	add("no_text", varchar, codectest.Null)
	add("no_price", money, codectest.Null)
	add("unlogged", varchar, codectest.Absent)
	return codectest.Row(t, codectest.Compile(t, table), nil, cells)
}

func evaluate(r *event.Row, where string) (result string, err error) {
	p, err := Compile(Rules{Filters: []FilterRule{{Where: where}}})
	if err != nil {
		return "invalid", err
	}
	f, err := p.Filter(r.Table)
	if err != nil {
		return "invalid", err
	}
	if r, err = f.Apply(r, new(Buffer)); err != nil {
		return "fails", err
	}
	return fmt.Sprint(r != nil), nil
}

// goldenConditions maps expressions to their results.
func goldenConditions(t testing.TB) map[string]string {
	data, err := os.ReadFile("testdata/semantics-1.txt")
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	for line := range strings.Lines(string(data)) {
		if result, where, ok := strings.Cut(line, " "); ok && result != "#" {
			all[strings.TrimSpace(where)] = result
		}
	}
	return all
}

func TestGoldenConditions(t *testing.T) {
	r := typedRow(t)
	for where, want := range goldenConditions(t) {
		if got, err := evaluate(r, where); got != want || got == "fails" && strings.Contains(err.Error(), "alice") {
			t.Errorf("%s: %s (%v), want %s", where, got, err, want)
		}
	}
}

func FuzzCondition(f *testing.F) {
	r := typedRow(f)
	for where := range goldenConditions(f) {
		f.Add(where)
	}
	f.Fuzz(func(t *testing.T, where string) {
		first, _ := evaluate(r, where)
		if second, _ := evaluate(r, where); first != second {
			t.Errorf("%s, then %s", first, second)
		}
	})
}

func TestFilterCompletesPartialAfterImage(t *testing.T) {
	table := codectest.Shop(t)
	f, err := compile(t, Rules{Filters: []FilterRule{{Where: "qty > 0 && name == 'pen'"}}}).Filter(table)
	if err != nil {
		t.Fatal(err)
	}
	absent := codectest.Absent
	before, after := []codectest.Cell{integer(1), text("pen"), integer(0), text("note")}, []codectest.Cell{absent, absent, integer(2), absent}
	r, err := f.Apply(codectest.Row(t, table, before, after), new(Buffer))
	if err != nil || r.Op != event.Insert || describe(r.After) != "id=1 name=pen qty=2 note=note" {
		t.Errorf("got %+v, %v", r, err)
	}
	before[3] = absent
	if _, err := f.Apply(codectest.Row(t, table, before, after), new(Buffer)); err == nil {
		t.Error("an incomplete row entered the filter")
	}
}
