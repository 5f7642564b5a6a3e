//go:build integration

package compat

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/app/migrate"
	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestMigratedInsertHeader requires that migrate either reproduces the header of Connect's
// own transform or refuses it, and that it refuses no ordinary text.
func TestMigratedInsertHeader(t *testing.T) {
	testenv.FullOnly(t)
	ordinary := []string{
		"eu-west-1", "Best App Ever", " padded ", "", "Größe 東京", "true", "False", "NULL", "42", "-7", "0", "v1.0", "1.2.3", "10.0.0.1:3306", "1st", "-x",
		"550e8400-e29b-41d4-a716-446655440000", "https://a.example/b?c=d#e", "a,b", "a: b", `"quoted"`, `back\slash`, "$1", "a$$b", "null,x", "a\nb", "~",
	}
	literals := append(slices.Clone(ordinary), "1.0", "1.10", "007", "+1", "-0", "1e3", "80:80", "1,2", "1 ,2", "null", "[1, 2]", `{"a": 1}`, "2024-02-30",
		"2024-01-02T03:04:05.678Z", "03:04:05.678Z", "99999999999999999999", "٤٢", ".50", "-.50", "1.")
	pieces := []string{"0", "1", "12", "2024", "-", "-", "+", ".", ".", ":", ",", " ", "e", "E", "x", "T", "Z", `"`, `\`, "[", "]", "{", "}", "null", "true"}
	rng := rand.New(rand.NewPCG(testenv.Seed(), 0))
	for range 5000 {
		literal := ""
		for range 1 + rng.IntN(6) {
			literal += pieces[rng.IntN(len(pieces))]
		}
		literals = append(literals, literal)
	}

	var input []string
	for _, literal := range literals {
		line, _ := json.Marshal(map[string]string{"header": "app.id", "value.literal": literal})
		input = append(input, string(line))
	}
	theirs := java(t, connect, "ConnectInsertHeader", input)
	if len(theirs) != len(literals) {
		t.Fatalf("Connect answered for %d of %d literals", len(theirs), len(literals))
	}
	for i, literal := range literals {
		var want []byte
		if err := json.Unmarshal(theirs[i], &want); err != nil {
			t.Fatal(err)
		}
		got, err := migratedHeaders(t, literal)
		if errcode.Of(err) == errcode.MigrateUnsupported && i >= len(ordinary) {
			continue
		}
		if err != nil || !slices.Equal(got, []string{string(want), string(want)}) {
			t.Errorf("%q: a delete and its tombstone have %q, but Connect writes %q; error %v", literal, got, want, err)
		}
	}
}

// migratedHeaders returns the inserted header of each message that a delete becomes.
func migratedHeaders(t *testing.T, literal string) (headers []string, err error) {
	connector, _ := json.Marshal(map[string]string{
		"connector.class": "MySqlConnector", "database.hostname": "127.0.0.1", "topic.prefix": "app", "transforms": "h",
		"transforms.h.type": "org.apache.kafka.connect.transforms.InsertHeader", "transforms.h.header": "app.id", "transforms.h.value.literal": literal,
	})
	result, err := migrate.Translate(migrate.Input{Files: []migrate.File{{Name: "connector.json", Data: connector}}, Brokers: "127.0.0.1:1"})
	if err != nil {
		return nil, err
	}
	cfg, err := config.Parse(result.Config, func(string) (string, bool) { return "x", true })
	if err != nil {
		return nil, err
	}
	d := &cfg.Destinations[0]
	previewer, err := factory.NewPreviewer(cfg, d, &d.Sinks[0], bridge.UniqueKeys, func(string) int32 { return 0 })
	if err != nil {
		return nil, err
	}
	table := codectest.Shop(t)
	table.Key = []int{0}
	row := []codectest.Cell{codectest.V(codectest.Le(1, 4)), codectest.V([]byte("pen")), codectest.V(codectest.Le(1, 4)), codectest.Null}
	_, err = previewer.Preview(t.Context(), codectest.Event(table, row, nil), func(m *sink.Message) {
		for _, h := range m.Headers {
			if h.Name == "app.id" {
				headers = append(headers, h.Name+"="+string(h.Value))
			}
		}
	})
	return headers, err
}
