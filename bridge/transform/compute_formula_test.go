package transform

import (
	"fmt"
	"testing"

	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/event"
)

func TestFormulasAgreeWithCEL(t *testing.T) {
	table := codectest.Compile(t, &event.Table{Schema: "s", Name: "t", Columns: []event.Column{
		{Name: "n", Type: event.TypeLongLong, Nullable: true},
		{Name: "price", Type: event.TypeNewDecimal, Meta: 22<<8 | 2, Nullable: true},
		{Name: "rate", Type: event.TypeNewDecimal, Meta: 20<<8 | 17},
		{Name: "tiny", Type: event.TypeNewDecimal, Meta: 30<<8 | 25},
	}})
	columns := table.Columns
	numbers := []event.Value{event.NewNull(&columns[0])}
	for _, n := range []int64{0, 1, -1, 7, 1e9, -3e9, 1e18 - 1, 1e18, 1<<63 - 1, -1 << 63} {
		numbers = append(numbers, event.NewValue(&columns[0], codectest.Le(n, 8)))
	}
	prices := []event.Value{event.NewNull(&columns[1])}
	for _, text := range []string{"0.00", "0.05", "-0.99", "12.34", "-1000.50", "9999999999999999.99", "-92233720368547758.08", "99999999999999999999.99"} {
		prices = append(prices, event.NewValue(&columns[1], codectest.Decimal(text, 22, 2)))
	}
	rate := event.NewValue(&columns[2], codectest.Decimal("0.00000000000000125", 20, 17))
	tiny := event.NewValue(&columns[3], codectest.Decimal("0.0000000000000000000000003", 30, 25))

	for expression, hasResults := range map[string]bool{
		"int(price * 100)": true, "price * n": true, "price + n": true, "n - price": true, "-price": true, "price * 1.19 - 0.005": true,
		"n + 1": true, "n * n": true, "-n": true, "0 - n - 5": true, "int(price) + n": true, "decimal(n)": true, "price + rate": true,
		"price * rate": false, "int(tiny) + n": false, "n / 2": false, "string(n + 1)": false, "double(n) * 2.0": false, "n > 0 ? n : 0": false,
	} {
		rule := &filterRule{Where: expression}
		bound, err := rule.check(table)
		if err != nil {
			t.Fatal(err)
		}
		c := &computed{condition: bound, name: "result", replaces: -1}
		for _, v := range bound.variables {
			if v.constant == nil {
				c.inputs = append(c.inputs, v.column)
			}
		}
		if err := c.describe(table); err != nil {
			t.Fatal(err)
		}
		interpreted := *c
		interpreted.formula = nil
		results := 0
		for _, n := range numbers {
			for _, price := range prices {
				row := &event.Row{Op: event.Insert, After: []event.Value{n, price, rate, tiny}}
				got, err := c.value(row, &c.column, new(Buffer))
				want, wantErr := interpreted.value(row, &c.column, new(Buffer))
				if !got.Equal(want) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
					t.Errorf("%s of %s: got %s, %v; want %s, %v", expression, showImage(row.After), showValue(got), err, showValue(want), wantErr)
				}
				if c.formula == nil {
					continue
				}
				if _, ok := c.formula(row); ok {
					results++
				}
			}
		}
		if (results > 0) != hasResults {
			t.Errorf("%s: the formula has %d results", expression, results)
		}
	}
}
