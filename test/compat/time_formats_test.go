//go:build integration

package compat

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/codec/debezium"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/units"
	"github.com/binlogmq/binlogmq/internal/value/sqlvalue"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// edgeInstants returns the limits of TIMESTAMP, New Year, and the instants around each change of a zone's clocks in 2024.
func edgeInstants(zone *time.Location) []string {
	texts := []string{"1970-01-01 00:00:01.000000", "2024-12-31 23:59:59.999999", "2038-01-19 03:14:07.012345"}
	_, change := time.Date(2024, 1, 1, 0, 0, 0, 0, zone).ZoneBounds()
	for ; change.Year() == 2024; _, change = change.ZoneBounds() {
		for _, d := range []time.Duration{-time.Hour, -time.Microsecond, 0, time.Hour} {
			texts = append(texts, change.Add(d).UTC().Format(time.DateTime+".000000"))
		}
	}
	return texts
}

// formatted returns the text that the codec writes for a value, which must be the same in JSON and Avro.
func formatted(t *testing.T, o debezium.Options, column event.Column, text string) string {
	t.Helper()
	column.Name = "c"
	table := codectest.Compile(t, &event.Table{Schema: "shop", Name: "t", Columns: []event.Column{column}})
	value, ok := sqlvalue.Parse(&table.Columns[0], []byte(text))
	if !ok {
		t.Fatalf("invalid value %s", text)
	}
	message := func(avro bool) []byte {
		o.Avro = avro
		c, err := debezium.New(o)
		if err != nil {
			t.Fatal(err)
		}
		data, err := c.AppendRow(nil, codectest.Row(t, table, nil, []codectest.Cell{codectest.V(value.Raw())}))
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	var row struct{ C string }
	if err := json.Unmarshal(message(false), &row); err != nil {
		t.Fatal(err)
	}
	const secondBranch = 2
	want := append(binary.AppendVarint([]byte{secondBranch}, int64(len(row.C))), row.C...)
	if got := message(true); !bytes.Equal(got, want) {
		t.Errorf("Avro has %q, want %q", got, want)
	}
	return row.C
}

func TestTimeFormatsEqualJavas(t *testing.T) {
	testenv.FullOnly(t)
	dates := []string{"yyyy-MM-dd", "ddMMyyyy", "yyyy年MM月dd日", `'Jan 2, 2006' "MM\dd" '' '''' '[d]'`}
	times := []string{"HH:mm:ss", "HH 'o''clock'", "HHmmssSSS", "S SS SSS SSSS SSSSS SSSSSS"}
	both := slices.Concat(dates, times, []string{"yyyy-MM-dd HH:mm:ss", "yyyy-MM-dd'T'HH:mm:ss.SSS'Z'"})
	var input, got []string
	for _, name := range []string{"UTC", "UTC+8", "-03:30", "Europe/Berlin", "Europe/London", "America/St_Johns", "Australia/Lord_Howe", "Africa/Monrovia"} {
		zone, err := units.ParseZone(name)
		if err != nil {
			t.Fatal(err)
		}
		o := debezium.Options{Prefix: "p", Unwrap: &config.Unwrap{}, Location: zone}
		add := func(kind string, option *string, column event.Column, patterns []string, values ...string) {
			for _, pattern := range patterns {
				*option = pattern
				for _, value := range values {
					input = append(input, strings.Join([]string{kind, pattern, name, value}, "\t"))
					got = append(got, formatted(t, o, column, value))
				}
			}
		}
		f := &o.TimeFormats
		add("date", &f.Date, event.Column{Type: event.TypeDate}, dates, "0001-01-01", "1582-10-10", "2024-02-29", "2024-12-30", "9999-12-31")
		add("time", &f.Time, event.Column{Type: event.TypeTime2, Meta: 6}, times, "00:00:00.000000", "01:02:03.004005", "23:59:59.999999")
		add("datetime", &f.Datetime, event.Column{Type: event.TypeDatetime2, Meta: 6}, both,
			"1000-01-01 00:00:00.000001", "1969-12-31 23:59:59.999999", "2024-03-31 02:30:00.000000", "2024-10-27 02:30:00.500000", "9999-12-31 23:59:59.999999")
		add("timestamp", &f.Timestamp, event.Column{Type: event.TypeTimestamp2, Meta: 6}, append(both, "yyyy-MM-dd'T'HH:mm:ss.SSSSSSXXX"), edgeInstants(zone)...)
	}
	want := java(t, kafkaClients, "DatePatterns", input) // it needs no library, but the launcher does
	if len(want) != len(got) {
		t.Fatalf("%d answers to %d values", len(want), len(got))
	}
	for i := range got {
		if got[i] != string(want[i]) {
			t.Errorf("%q: got %s, but Java writes %s", input[i], got[i], want[i])
		}
	}
	t.Logf("%d values", len(got))
}
