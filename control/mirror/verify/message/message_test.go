package message

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/codec/canaljson"
	"github.com/binlogmq/binlogmq/codec/canalpb"
	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/codec/debezium"
	"github.com/binlogmq/binlogmq/codec/maxwell"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/timeformat"
	"github.com/binlogmq/binlogmq/test/testenv/configtest"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

type variant struct {
	codec.Codec
	Format
}

func variants() map[string]variant {
	zone := time.FixedZone("", 8*3600)
	canal := must(canaljson.New(canaljson.Options{Location: zone}))
	patterns := timeformat.Texts{Date: "dd.MM.", Time: `HH"mm`, Datetime: "yyyyMMddHHmmssSS", Timestamp: "yyyy-MM-dd HH:mm:ss.SSSSSSXXX"}
	return map[string]variant{
		"patterns": {must(debezium.New(debezium.Options{Prefix: "p", TimeFormats: config.TimeFormats(patterns), Location: zone})),
			Format{Envelope: Debezium, Connect: true, UnscaledDecimals: true, TimeFormats: must(timeformat.Parse(patterns, zone)), Zone: zone}},
		"canal":    {canal, Format{Binary: "latin1", EnumOrdinals: true, Zone: zone}},
		"protobuf": {must(canalpb.New(canalpb.Options{Enum: "label"}, canal)), Format{Envelope: CanalProtobuf, Binary: "latin1", Zone: time.UTC}},
		"maxwell":  {must(maxwell.New(maxwell.Options{Maxwell: configtest.Sink("").Maxwell})), Format{Envelope: Maxwell, Zone: time.UTC}},
		"schemas":  {must(debezium.New(debezium.Options{Prefix: "p", Schemas: new(true)})), Format{Envelope: Debezium, Connect: true, UnscaledDecimals: true, Zone: zone}},
		"iso": {must(debezium.New(debezium.Options{Prefix: "p", Time: "isostring", Booleans: true})),
			Format{Envelope: Debezium, Connect: true, UnscaledDecimals: true, TimePrecision: "isostring", Zone: zone}},
		"portable": {must(debezium.New(debezium.Options{Prefix: "p", Schemas: new(true), PortableSchemas: true})),
			Format{Envelope: Debezium, Connect: true, UnscaledDecimals: true, Zone: zone}},
		"JSON strings": {must(maxwell.New(maxwell.Options{Nulls: new(true), Flat: config.Flat{Booleans: true, JSONStrings: true}})), Format{Envelope: Maxwell, JSONStrings: true, Zone: time.UTC}},
		"modes": {must(debezium.New(debezium.Options{Prefix: "p", Time: "connect", Binary: "hex", BigintUnsigned: "precise"})),
			Format{Envelope: Debezium, Connect: true, UnscaledDecimals: true, UnscaledUnsigned: true, TimePrecision: "connect", Binary: "hex", Zone: zone}},
	}
}

func rowWith(t testing.TB, table *event.Table, raw []byte) *event.Row {
	return codectest.Row(t, table, nil, []codectest.Cell{codectest.V(codectest.Le(7, 8)), codectest.V([]byte("k")), codectest.V(raw)})
}

func imagerFor(f *Format, table *event.Table) *Imager {
	var names []string
	for _, c := range table.Columns {
		names = append(names, c.Name)
	}
	return NewImager(f, table, names, func(column string) string { return column })
}

func TestRebuiltRowsEncodeToTheSameMessage(t *testing.T) {
	for name, v := range variants() {
		for _, c := range codectest.Cases() {
			table := codectest.Table(t, c)
			if class := table.Columns[2].Class; class == event.ClassGeometry || class == event.ClassVector {
				continue
			}
			for _, edge := range c.Edges {
				if strings.Contains(edge.Text, "\uFFFD") {
					continue // the message has lost these bytes
				}
				row, d := rowWith(t, table, edge.Raw), Decoder{Format: v.Format}
				want := must(v.AppendRow(nil, row))
				value, rebuilt := must(d.Value(want)), *row.Event
				if string(value.Schema) != table.Schema || string(value.Table) != table.Name || len(value.Row) != len(table.Columns) {
					t.Fatalf("%s: decoded %+v", name, value)
				}
				if insert := must((&Decoder{Format: v.Format}).Insert(want)); !reflect.DeepEqual(insert.Row, value.Row) {
					t.Fatalf("%s: Insert and Value read %.200s differently", name, want)
				}
				rebuilt.Raw = imagerFor(&v.Format, table).Image(d.Key(must(v.AppendKey(nil, row, table.Key))), value.Row, 1<<20)
				if got := must(v.AppendRow(nil, codectest.Scan(t, &rebuilt))); !bytes.Equal(got, want) {
					t.Errorf("%s: column %s does not keep %.60q", name, c.Column.Name, edge.Text)
				}
			}
		}
	}
}

func TestUnrecoverableColumnsStillEncode(t *testing.T) {
	for name, v := range variants() {
		for _, c := range codectest.Cases() {
			table := codectest.Table(t, c)
			table.Columns[2].Nullable = false
			row, d := rowWith(t, table, c.Edges[0].Raw), Decoder{Format: v.Format}
			rebuilt, imager := *row.Event, imagerFor(&v.Format, table)
			if rebuilt.Raw = imager.Image(d.Key(must(v.AppendKey(nil, row, table.Key))), nil, 1<<20); rebuilt.Raw == nil {
				t.Errorf("%s: no image without column %s", name, c.Column.Name)
			} else if _, err := v.AppendRow(nil, codectest.Scan(t, &rebuilt)); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			if imager.Image(new(Key), nil, 1<<20) != nil {
				t.Errorf("%s: invented a key", name)
			}
		}
	}
}

func TestSubstitutesInKeysAreAmbiguous(t *testing.T) {
	table := codectest.Compile(t, &event.Table{Columns: []event.Column{{Name: "d", Type: event.TypeDate}}, Key: []int{0}})
	for _, c := range []struct {
		pattern, value string
		want           bool
	}{{"", "0", true}, {"", "10", false}, {"ddMMyyyy", `"01011970"`, true}, {"ddMMyyyy", `"10011970"`, false}} {
		f := Format{Connect: true, TimeFormats: must(timeformat.Parse(timeformat.Texts{Date: c.pattern}, nil))}
		key := Key{Fields: []Field{{Name: []byte("d"), Value: []byte(c.value)}}}
		if imagerFor(&f, table).IsAmbiguous(&key, nil) != c.want {
			t.Errorf("wrong result for %+v", c)
		}
	}
}

func TestRevertKeepsNumbersForBooleans(t *testing.T) {
	for _, c := range []struct{ key, before, want string }{{"2", "true", "2"}, {"0", "false", "0"}, {"0", "true", "1"}, {"1", "false", "0"}, {"true", "false", "false"}} {
		key := Key{Fields: []Field{{Name: []byte("ok"), Value: []byte(c.key)}}}
		changed := key.Revert([]Field{{Name: []byte("ok"), Value: []byte(c.before)}})
		if got := string(key.Fields[0].Value); got != c.want || changed != (c.want != c.key) {
			t.Errorf("%+v: got %s, changed %t", c, got, changed)
		}
	}
}

func TestCanonical(t *testing.T) {
	for _, c := range []struct {
		a, b             string
		fractional, same bool
	}{
		{`7`, `"7"`, false, true},
		{`"1.10"`, `"1.1"`, false, false},
		{`1.10`, `1.1000`, true, true},
		{`10`, `10.00`, true, true},
		{`10`, `100`, true, false},
		{`1.5e10`, `1.5e100`, true, false},
		{`"2026-01-02T03:04:00Z"`, `"2026-01-02T03:04:00.000Z"`, true, true},
		{`"2026-01-20"`, `"2026-01-20 00:00:00.0"`, true, true},
	} {
		a, b := Field{Value: []byte(c.a)}, Field{Value: []byte(c.b)}
		if bytes.Equal(a.Canonical(c.fractional), b.Canonical(c.fractional)) != c.same {
			t.Errorf("%+v", c)
		}
	}
}

// FuzzDecode checks that other producers' messages cause no panic.
func FuzzDecode(f *testing.F) {
	cases := codectest.Cases()
	formats := []Format{{Envelope: Flat, Deleted: "__deleted", Zone: time.UTC}}
	for _, v := range variants() {
		row := rowWith(f, codectest.Table(f, cases[0]), cases[0].Edges[0].Raw)
		f.Add(must(v.AppendKey(nil, row, row.Table.Key)), must(v.AppendRow(nil, row)))
		formats = append(formats, v.Format)
	}
	f.Add([]byte(`["a",["`), []byte(`{"schema":{"type":1},"payload":}`))
	table := codectest.Table(f, cases...)
	f.Fuzz(func(_ *testing.T, key, value []byte) {
		for _, format := range formats {
			d := Decoder{Format: format}
			k := d.Key(key)
			k.Field("__source")
			if v, err := d.Value(value); err == nil {
				k.Revert(v.Before)
				imagerFor(&format, table).Image(k, v.Row, 1<<10)
			}
		}
	})
}
