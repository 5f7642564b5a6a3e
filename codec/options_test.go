package codec_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/codec/debezium"
	"github.com/binlogmq/binlogmq/codec/flat"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/sqlvalue"
	"github.com/binlogmq/binlogmq/test/testenv/configtest"
)

type codecBuilder func(*slog.Logger) (codec.Codec, error)

func debeziumWith(o debezium.Options) codecBuilder {
	return func(log *slog.Logger) (codec.Codec, error) {
		o.Prefix = "p"
		o.Logger = log
		return debezium.New(o)
	}
}

// insertInto returns an insert into a new table whose only column, c, is its key.
func insertInto(t *testing.T, column event.Column, text string) *event.Row {
	t.Helper()
	column.Name = "c"
	table := codectest.Compile(t, &event.Table{Schema: "shop", Name: "t", Columns: []event.Column{column}, Key: []int{0}})
	raw := []byte(text)
	if sqlvalue.LengthPrefix(&table.Columns[0]) == 0 {
		value, ok := sqlvalue.Parse(&table.Columns[0], raw)
		if !ok {
			t.Fatalf("invalid value %q", text)
		}
		raw = value.Raw()
	}
	return codectest.Row(t, table, nil, []codectest.Cell{codectest.V(raw)})
}

func TestSafeguards(t *testing.T) {
	const largest = "18446744073709551615"
	var (
		unsigned = event.Column{Type: event.TypeLongLong, Unsigned: true}
		date     = event.Column{Type: event.TypeDate}
		stamp    = event.Column{Type: event.TypeTimestamp2}
		clock    = event.Column{Type: event.TypeTime2}

		schemas = debezium.Options{Schemas: new(true)}
		avro    = debezium.Options{KeyConverter: "avro", Avro: true}
		stable  = debezium.Options{KeyConverter: "avro", Avro: true, StableTypes: true}
		precise = debezium.Options{KeyConverter: "avro", BigintUnsigned: "precise", Avro: true, StableTypes: true}
		text    = debezium.Options{KeyConverter: "string", Time: "isostring"}
	)
	const decimal, nullField = "\x12\x00\xff\xff\xff\xff\xff\xff\xff\xff", "\x00\x02\x00"
	for _, test := range []struct {
		options          debezium.Options
		column           event.Column
		text, key, value string // a part of the result or of the error
	}{
		{schemas, unsigned, "9223372036854775807", ":9223372036854775807}", ":9223372036854775807}"},
		{schemas, unsigned, "9223372036854775808", "would turn negative", "would turn negative"},
		{debezium.Options{}, unsigned, largest, largest, largest},
		{avro, unsigned, largest, "a new topic", "a new topic"},
		{stable, unsigned, largest, "would turn negative", "would turn negative"},
		{precise, unsigned, largest, decimal, decimal},
		{schemas, date, "1970-01-01", `{"c":0}`, `{"c":0}`},
		{schemas, date, "2024-01-00", "another key", `{"c":null}`},
		{avro, date, "0000-00-00", "another key", nullField},
		{stable, stamp, "0000-00-00 00:00:00", "another key", nullField},
		{text, date, "2024-02-30", "another key", `{"c":null}`},
		{text, clock, "25:00:00", "another key", `{"c":null}`},
	} {
		plain, err := debeziumWith(test.options)(nil)
		if err != nil {
			t.Fatal(err)
		}
		c := plain.(codec.Guarded).With(codec.UnsignedNumbers | codec.KeyDates | codec.NullDates)
		row := insertInto(t, test.column, test.text)
		key, keyErr := c.AppendKey(nil, row, []int{0})
		value, valueErr := c.AppendRow(nil, row)
		if got := fmt.Sprint(string(key), keyErr); !strings.Contains(got, test.key) {
			t.Errorf("%s: the key is %q, want %q", test.text, got, test.key)
		}
		if got := fmt.Sprint(string(value), valueErr); !strings.Contains(got, test.value) {
			t.Errorf("%s: the value is %q, want %q", test.text, got, test.value)
		}
		if _, err := plain.AppendKey(nil, row, []int{0}); err != nil {
			t.Errorf("%s without safeguards: %v", test.text, err)
		}
	}
}

func TestValueOptionsAndWarnings(t *testing.T) {
	var (
		boolean  = event.Column{Type: event.TypeTiny, Logical: event.LogicalBool}
		unsigned = event.Column{Type: event.TypeLongLong, Unsigned: true}
		date     = event.Column{Type: event.TypeDate}
		clock    = event.Column{Type: event.TypeTime2, Meta: 6}
		datetime = event.Column{Type: event.TypeDatetime2, Meta: 6}
		binary   = event.Column{Type: event.TypeVarchar, Meta: 16, Charset: "binary"}
		document = event.Column{Type: event.TypeBlob, Meta: 4, Charset: "utf8mb4", Logical: event.LogicalJSON}
		geometry = event.Column{Type: event.TypeGeometry, Meta: 4}

		standard = debeziumWith(debezium.Options{Schemas: new(true)})
		connect  = debeziumWith(debezium.Options{Time: "connect"})
		iso      = debeziumWith(debezium.Options{Time: "isostring", Booleans: true})
		avro     = debeziumWith(debezium.Options{Time: "isostring", Booleans: true, Avro: true})
		portable = debeziumWith(debezium.Options{Schemas: new(true), PortableSchemas: true})
		formats  = config.TimeFormats{Date: "dd.MM.yyyy", Time: "HHmmss,SSSSSS", Datetime: "yyyy-MM-dd HH:mm:ss"}
		text     = debeziumWith(debezium.Options{Schemas: new(true), TimeFormats: formats})
		avroText = debeziumWith(debezium.Options{KeyConverter: "avro", TimeFormats: formats, Avro: true})
		rows     = func(log *slog.Logger) (codec.Codec, error) {
			return flat.New(flat.Options{Flat: configtest.Sink("codec: flat, flat: {booleans: true, json_strings: true}").Flat, Logger: log})
		}
	)
	for _, test := range []struct {
		build                   codecBuilder
		column                  event.Column
		text                    string
		inKey, inValue, warning string
	}{
		{standard, unsigned, "9223372036854775807", "", `{"c":9223372036854775807}`, ""},
		{standard, unsigned, "18446744073709551615", "", `{"c":-1}`, "turn negative"},
		{standard, date, "0000-00-00", "", `{"c":0}`, "invalid date"},
		{standard, boolean, "2", "", `{"c":2}`, ""},
		{connect, datetime, "1970-01-01 00:00:00.001000", "", `{"c":1}`, ""},
		{connect, datetime, "1970-01-01 00:00:00.001001", "", `{"c":1}`, "microseconds"},
		{iso, date, "1965-03-04", `{"c":"1965-03-04Z"}`, `{"c":"1965-03-04Z"}`, ""},
		{iso, date, "2024-00-01", "", `{"c":"1970-01-01Z"}`, "invalid date"},
		{iso, clock, "09:00:00.000000", "", `{"c":"09:00:00Z"}`, ""},
		{iso, clock, "24:00:00.000000", "", `{"c":"00:00:00Z"}`, "24:00:00"},
		{iso, datetime, "2024-02-29 12:34:56.120000", "", `{"c":"2024-02-29T12:34:56.12Z"}`, ""},
		{iso, boolean, "0", `{"c":0}`, `{"c":false}`, ""},
		{iso, boolean, "-1", `{"c":-1}`, `{"c":true}`, "becomes true"},
		{avro, date, "0000-00-00", "", "\x161970-01-01Z", "invalid date"},
		{avro, boolean, "2", `{"c":2}`, "\x00\x02\x02\x01", "becomes true"},
		{avro, unsigned, "18446744073709551615", "", "\x00\x02\x02\x01", "turn negative"},
		{portable, boolean, "2", `"int64","optional":false,"field":"c"`, `"int64","optional":true,"field":"c"`, ""},
		{portable, date, "0000-00-00", `{"c":0}`, `{"c":null}`, "invalid date"},
		{portable, clock, "24:00:00.000000", "", `{"c":null}`, "outside one day"},
		{portable, binary, "a", `column.length":"255"`, `"bytes","optional":true,"field":"c"`, ""},
		{text, date, "1965-03-04", `{"c":"04.03.1965"}`, `{"type":"string","optional":true,"field":"c"}`, ""},
		{text, date, "0000-00-00", "", `{"c":"01.01.1970"}`, "invalid date"},
		{text, event.Column{Type: event.TypeDate, Nullable: true}, "2024-02-00", "", `{"c":null}`, "invalid date"},
		{text, clock, "25:00:00.000000", "", `{"c":"000000,000000"}`, "outside one day"},
		{text, datetime, "2024-02-29 12:34:56.120000", `{"c":"2024-02-29T12:34:56.12Z"}`, `{"c":"2024-02-29T12:34:56.12Z"}`, "gets ISO 8601 text"},
		{avroText, date, "0000-00-00", "\x02\x1401.01.1970", "\x02\x1401.01.1970", "invalid date"},
		{rows, boolean, "1", `{"c":1}`, `{"c":true}`, ""},
		{rows, boolean, "2", `{"c":2}`, `{"c":true}`, "becomes true"},
		{rows, document, `"42"`, "", `{"c":"\"42\""}`, ""},
		{rows, geometry, string(codectest.Point), "", "POINT", ""},
		{rows, geometry, "\xe6\x10" + string(codectest.Point[2:]), "", "POINT", "SRID"},
	} {
		var log bytes.Buffer
		c, err := test.build(slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil {
			t.Fatal(err)
		}
		key, err := c.AppendKey(nil, insertInto(t, test.column, test.text), []int{0})
		if err != nil || !strings.Contains(string(key), test.inKey) || log.Len() > 0 {
			t.Errorf("%q: key %s (%v), want %s and no log: %s", test.text, key, err, test.inKey, &log)
		}
		for range 2 { // as before and after an ALTER TABLE
			value, err := c.AppendRow(nil, insertInto(t, test.column, test.text))
			if err != nil || !strings.Contains(string(value), test.inValue) {
				t.Errorf("%q: value %q (%v), want %q", test.text, value, err, test.inValue)
			}
		}
		want := min(len(test.warning), 1)
		if strings.Count(log.String(), "table=shop.t column=c") != want || !strings.Contains(log.String(), test.warning) {
			t.Errorf("%q: want %d warnings with %q, got: %s", test.text, want, test.warning, &log)
		}
	}
}
