package debezium

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/avro"
)

var everyField = strings.Fields("op version connector name snapshot db sequence table gtid file query id ts_ms source.ts_us ts_ns server_id pos row thread total_order data_collection_order")

// avroReader returns a function that decodes with an independent library.
func avroReader(t *testing.T, s codec.Schema) func([]byte, error) []byte {
	t.Helper()
	d, err := avro.NewDecoder(s.Definition)
	if err != nil {
		t.Fatalf("%v: %s", err, s.Definition)
	}
	return func(data []byte, err error) []byte {
		t.Helper()
		if err == nil {
			data, err = d.JSON(data)
		}
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
}

// jsonTokens returns the tokens of a message's payload, with numbers in one form.
func jsonTokens(t *testing.T, text []byte) (tokens []json.Token) {
	if _, payload, ok := bytes.Cut(text, []byte(`,"payload":`)); ok {
		text = payload[:len(payload)-1]
	}
	d := json.NewDecoder(bytes.NewReader(text))
	for d.UseNumber(); ; {
		token, err := d.Token()
		if err == io.EOF {
			return tokens
		} else if err != nil {
			t.Fatalf("%v: %s", err, text)
		}
		if n, ok := token.(json.Number); ok {
			exact, _ := new(big.Rat).SetString(string(n))
			token = json.Number(exact.String())
		}
		tokens = append(tokens, token)
	}
}

func expectSameJSON(t *testing.T, got, want []byte) {
	t.Helper()
	if !slices.Equal(jsonTokens(t, got), jsonTokens(t, want)) {
		t.Fatalf("Avro has\n%s\nJSON has\n%s", got, want[max(0, bytes.Index(want, []byte(`"payload"`))):])
	}
}

// everyType returns a table with all column classes, and random changes to it.
func everyType(t *testing.T, nullable bool) (*event.Table, []*event.Row) {
	cases := append(codectest.Cases(), codectest.Case{
		Column: event.Column{Name: "a point", Type: event.TypeGeometry, Meta: 4, SQLType: "point"},
		Edges:  []codectest.Edge{{Raw: codectest.Point}, {Raw: nil}, {Raw: slices.Concat(codectest.Le(4326, 4), codectest.Point[4:])}},
	})
	table, rng := &event.Table{Schema: "my-shop", Name: "2024"}, rand.New(rand.NewPCG(1, 2))
	for i, cs := range cases {
		cs.Column.Nullable = nullable
		table.Columns, table.Key = append(table.Columns, cs.Column), append(table.Key, i)
	}
	codectest.Compile(t, table)
	image := func(n int) (cells []codectest.Cell) {
		for _, cs := range cases {
			cell := codectest.V(cs.Edges[n%len(cs.Edges)].Raw)
			cell.Null = nullable && rng.IntN(5) == 0
			cells = append(cells, cell)
		}
		return cells
	}
	var rows []*event.Row
	for n := range 8 {
		before, after := image(n), image(n+1)
		for i := range after {
			if rng.IntN(7) < n {
				after[i] = before[i]
			}
		}
		update := codectest.Row(t, table, before, after)
		update.TotalOrder, update.TableOrder = int64(2*n), int64(n)
		update.Query = bytes.Repeat([]byte(`UPDATE "é" `), n)
		rows = append(rows, update, codectest.Row(t, table, before, nil), codectest.SnapshotRow(t, table, after))
	}
	return table, rows
}

func TestAvroEqualsJSON(t *testing.T) {
	for i, o := range []Options{
		{Decimal: "string"},
		{Decimal: "double", Binary: "hex", Time: "microseconds"},
		{Decimal: "string", Unwrap: &config.Unwrap{Deletes: "rewrite", Fields: everyField, FieldPrefix: new("__")}},
	} {
		o.Prefix, o.Schemas, o.FieldNames, o.Definitions = "peer", new(true), "avro", true
		reference := newCodec(t, o)
		o.Avro, o.KeyConverter = true, "avro"
		c := newCodec(t, o)
		table, rows := everyType(t, i != 1)
		schemas, err := c.Describe(table, table, table.Key)
		if err != nil {
			t.Fatal(err)
		}
		key, value := avroReader(t, schemas.Key), avroReader(t, schemas.Value)
		for _, row := range rows {
			want, _ := reference.AppendRow(nil, row)
			expectSameJSON(t, value(c.AppendRow(nil, row)), want)
			want, _ = reference.AppendKey(nil, row, table.Key)
			expectSameJSON(t, key(c.AppendKey(nil, row, table.Key)), want)
		}
		key, value = avroReader(t, c.DescribeDDL().Key), avroReader(t, c.DescribeDDL().Value)
		for _, e := range codectest.Statements(t, "shop", "CREATE TABLE t (id INT PRIMARY KEY, e ENUM('a','b'))", "DROP TABLE t", "CREATE DATABASE x") {
			want, _ := reference.AppendDDL(nil, e)
			expectSameJSON(t, value(c.AppendDDL(nil, e)), want)
			expectSameJSON(t, key(c.AppendDDLKey(nil, e), nil), reference.AppendDDLKey(nil, e))
		}
	}
}

func TestAvroDecimalsAreExact(t *testing.T) {
	c, rng := newCodec(t, Options{Prefix: "peer", Unwrap: &config.Unwrap{}, Avro: true}), rand.New(rand.NewPCG(3, 4))
	for range 500 {
		precision := 1 + rng.IntN(65)
		scale, digits := rng.IntN(min(precision, 31)), "1"
		for range rng.IntN(precision) {
			digits += string(rune('0' + rng.IntN(10)))
		}
		n, _ := new(big.Rat).SetString("-"[:rng.IntN(2)] + digits + "/1" + strings.Repeat("0", scale))
		text := n.FloatString(scale)
		table := codectest.Compile(t, &event.Table{Columns: []event.Column{{Name: "d", Type: codectest.TypeDecimal, Meta: uint16(precision<<8 | scale)}}})
		schemas, _ := c.Describe(table, table, nil)
		row := codectest.Row(t, table, nil, []codectest.Cell{codectest.V(codectest.Decimal(text, precision, scale))})
		if got := avroReader(t, schemas.Value)(c.AppendRow(nil, row)); string(got) != `{"d":`+text+`}` {
			t.Fatalf("DECIMAL(%d,%d): got %s, want %s", precision, scale, got, text)
		}
	}
}

// A change to a key's schema would change its ID, and so every key.
func TestAvroKeySchemaIsStable(t *testing.T) {
	table := codectest.Compile(t, &event.Table{Schema: "shop", Name: "item", Columns: []event.Column{
		{Name: "id", Type: event.TypeLong}, {Name: "n", Type: event.TypeTiny}, {Name: "d", Type: codectest.TypeDecimal, Meta: 8<<8 | 2},
	}})
	const want = `{"type":"record","name":"Key","namespace":"db_1.shop.item","fields":[{"name":"id","type":"int"},` +
		`{"name":"n","type":{"type":"int","connect.type":"int16"}},{"name":"d","type":{"type":"bytes","scale":2,"precision":8,"connect.version":1,` +
		`"connect.parameters":{"scale":"2","connect.decimal.precision":"8"},"connect.name":"org.apache.kafka.connect.data.Decimal","logicalType":"decimal"}}],` +
		`"connect.name":"db_1.shop.item.Key"}`
	schemas, err := newCodec(t, Options{Prefix: "db-1", KeyConverter: "avro", Avro: true}).Describe(table, table, []int{0, 1, 2})
	if err != nil || schemas.Key.Definition != want {
		t.Errorf("got %s (%v)", schemas.Key.Definition, err)
	}
}

func TestAvroStubsAndPartialImages(t *testing.T) {
	c, table := newCodec(t, Options{Prefix: "peer", Avro: true}), codectest.Shop(t)
	schemas, _ := c.Describe(table, table, nil)
	cells := []codectest.Cell{codectest.V(codectest.Le(7, 4)), codectest.Absent, codectest.Null, codectest.V(make([]byte, 9000))}
	got := string(avroReader(t, schemas.Value)(c.AppendStub(nil, codectest.Row(t, table, cells, cells), nil, 1000)))
	if strings.Count(got, `\"bytes\":9000`) != 2 || strings.Count(got, unavailable) != 2 {
		t.Errorf("got %s", got)
	}
	cells[2] = codectest.Absent
	if _, err := c.AppendRow(nil, codectest.Row(t, table, cells, nil)); err == nil {
		t.Error("I3: a missing number became NULL")
	}
}

func TestOptionsThatDoNotSuitATable(t *testing.T) {
	table := &event.Table{Key: []int{0}}
	for _, name := range []string{"id", "名字", "地址", "op", DeletedField} {
		table.Columns = append(table.Columns, event.Column{Name: name, Type: event.TypeVarchar, Meta: 16, Charset: "binary"})
	}
	codectest.Compile(t, table)
	for want, o := range map[string]Options{
		"":                                      {Debezium: config.Debezium{FieldNames: "avro_unicode"}, Avro: true},
		"field.name.adjustment.mode":            {Avro: true},
		"key.field":                             {Debezium: config.Debezium{KeyField: "op"}},
		"key.converter":                         {Debezium: config.Debezium{KeyConverter: "string"}},
		"unwrap.add.fields":                     {Debezium: config.Debezium{Unwrap: &config.Unwrap{Fields: []string{"op"}}}},
		"unwrap.delete.tombstone.handling.mode": {Debezium: config.Debezium{Unwrap: &config.Unwrap{Deletes: "rewrite"}}},
	} {
		o.Prefix = "peer"
		_, err := newCodec(t, o).Describe(table, table, table.Key)
		if got, ok := errors.AsType[*codec.OptionError](err); ok != (want != "") || ok && got.Option != "debezium."+want {
			t.Errorf("got %v, want an error for %q", err, want)
		}
	}
}

func TestNoAllocationsInAnyLayout(t *testing.T) {
	row, buf := codectest.Scan(t, codectest.Bench(t)), make([]byte, 0, 1<<16)
	row.Op, row.Before = event.Update, row.After
	unwrap := &config.Unwrap{Deletes: "rewrite", Fields: everyField, FieldPrefix: new("__")}
	for _, o := range []Options{{KeyConverter: "avro", Avro: true}, {Unwrap: unwrap, Avro: true}, {Unwrap: unwrap, KeyConverter: "string"}} {
		o.Prefix = "peer"
		c := newCodec(t, o)
		if n := testing.AllocsPerRun(20, func() { c.AppendKey(buf, row, row.Table.Key); c.AppendRow(buf, row) }); n != 0 {
			t.Errorf("%+v: %v allocations per row", o, n)
		}
	}
}
