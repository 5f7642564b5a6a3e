package config

import (
	"fmt"
	"maps"
	"strings"
	"testing"
)

func TestExtraHeadersAreText(t *testing.T) {
	const sink = `file: {path: f}, extra_headers: {x-version: 1.10, user: "${USER}", empty: "", id: 007, on: true, Seq: é}`
	got := snippet{sink: sink}.mustParse(t).Destinations[0].Sinks[0].ExtraHeaders
	want := map[string]string{"x-version": "1.10", "user": "u", "empty": "", "id": "007", "on": "true", "Seq": "é"}
	if !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestInvalidExtraHeaders(t *testing.T) {
	var many strings.Builder
	for i := range 33 {
		fmt.Fprintf(&many, "h%d: v, ", i)
	}
	cases := map[string]string{
		`{"": a}`:                                "name must be text",
		`{"a\nb": c}`:                            "name must be text",
		"{region:eu}":                            "has no value",
		"[region]":                               `expected "key: value" pairs`,
		"{" + many.String() + "}":                "33 headers, but the limit is 32",
		"{a: " + strings.Repeat("x", 4096) + "}": "4097 bytes, but the limit is 4096",
		"{a: " + strings.Repeat("x", 256) + "}, max_message_bytes: 1KiB":            "over a quarter of max_message_bytes",
		"{id: a}, outbox: [{table: a.b}]":                                           "extra_headers.id: outbox[0] already sets",
		"{type: a}, outbox: [{table: a.b, fields: [{column: type}]}]":               "outbox[0].fields already sets",
		"{__table: a}, codec: debezium, debezium: {unwrap: {add.headers: [table]}}": "add.headers already sets",
	}
	for name := range strings.FieldsSeq("seq sub table part stub repair origin_txn sink watermark_seq loading __debezium.newkey") {
		cases["{"+name+": a}, headers: []"] = "one of binlogmq's own headers"
	}
	for headers, want := range cases {
		_, err := Parse(snippet{sink: "file: {path: f}, extra_headers: " + headers}.text(), testVariables)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80s: got %.300v, want %q", headers, err, want)
		}
	}
}

func TestExtraHeadersWithoutEffectWarn(t *testing.T) {
	got := fmt.Sprint(snippet{sink: "file: {path: f, values_only: true}, extra_headers: {a: b}"}.mustParse(t).Warnings())
	if !strings.Contains(got, "extra_headers: setting is ignored") {
		t.Errorf("got %s", got)
	}
}

func TestInvalidClientID(t *testing.T) {
	for _, id := range []string{`"a\nb"`, strings.Repeat("x", 256)} {
		_, err := Parse(snippet{sink: "kafka: {brokers: k, client_id: " + id + "}"}.text(), testVariables)
		if err == nil || !strings.Contains(err.Error(), "kafka.client_id: must be text") {
			t.Errorf("%s: %v", id, err)
		}
	}
}
