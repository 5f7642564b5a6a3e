//go:build integration

package compat

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// visitShopMessages encodes one change of each kind under some debezium options.
func visitShopMessages(t *testing.T, options string, visit func(*sink.Message)) {
	cfg, err := config.Parse([]byte("destinations: [{name: peer, source: {address: '127.0.0.1:1', user: u}, "+
		"sinks: [{name: out, file: {path: x}, headers: [], codec: debezium, debezium: {"+options+"}}]}]"), nil)
	if err != nil {
		t.Fatal(err)
	}
	d := &cfg.Destinations[0]
	previewer, err := factory.NewPreviewer(cfg, d, &d.Sinks[0], bridge.UniqueKeys, func(string) int32 { return 0 })
	if err != nil {
		t.Fatal(err)
	}
	table := codectest.Shop(t)
	table.Key = []int{0, 1}
	row := func(id, qty int64) []codectest.Cell {
		return []codectest.Cell{codectest.V(codectest.Le(id, 4)), codectest.V([]byte(`a "pen"`)), codectest.V(codectest.Le(qty, 4)), codectest.Null}
	}
	for _, e := range []*event.Event{
		codectest.SnapshotEvent(table, row(6, 1)), codectest.Event(table, nil, row(7, 1)), codectest.Event(table, row(7, 1), row(7, 2)),
		codectest.Event(table, row(7, 2), row(8, 2)), codectest.Event(table, row(8, 2), nil),
	} {
		if _, err := previewer.Preview(t.Context(), e, visit); err != nil {
			t.Fatal(err)
		}
	}
}

// TestUnwrapEqualsDebeziums compares keys, values and headers, byte for byte,
// with those that the real transform and converters make from our envelopes.
func TestUnwrapEqualsDebeziums(t *testing.T) {
	testenv.FullOnly(t)
	const fields = "op,table,source.ts_ms,db:x,version,connector,name,snapshot,sequence,gtid,file,query,id,ts_us,ts_ns,server_id,pos,row,thread,transaction.total_order"
	text := func(data []byte) string {
		if data == nil {
			return "(nil)"
		}
		return string(data)
	}
	var input []string
	var ours [][]string
	for i, mode := range slices.Repeat([]string{"tombstone", "delete-to-tombstone", "drop", "rewrite", "rewrite-with-tombstone"}, 4) {
		settings := map[string]string{"delete.tombstone.handling.mode": mode}
		if i >= 10 {
			settings["add.fields"], settings["add.headers"], settings["add.headers.prefix"] = fields, fields, "h."
		}
		unwrap, _ := json.Marshal(settings)
		settings["schemas.enable"], settings["key.converter"], settings["field"] = strconv.FormatBool(i%2 == 0), []string{"json", "string"}[i/2%2], []string{"", "", "id"}[i%3]
		visitShopMessages(t, "", func(m *sink.Message) {
			settings["key"], settings["value"] = string(m.Key), string(m.Value)
			line, _ := json.Marshal(settings)
			input = append(input, string(line))
		})
		options := fmt.Sprintf("unwrap: %s, schemas.enable: %s, key.converter: %s, key.field: %q", unwrap, settings["schemas.enable"], settings["key.converter"], settings["field"])
		visitShopMessages(t, options, func(m *sink.Message) {
			parts := []string{text(m.Key), text(m.Value)}
			for _, h := range m.Headers {
				if !strings.HasPrefix(h.Name, "__debezium.") {
					parts = append(parts, h.Name+"="+text(h.Value))
				}
			}
			ours = append(ours, parts)
		})
	}
	theirs := slices.DeleteFunc(java(t, connect, "ConnectUnwrap", input), func(line []byte) bool { return string(line) == "[]" })
	if len(theirs) != len(ours) {
		t.Fatalf("got %d messages, Debezium has %d", len(ours), len(theirs))
	}
	for i, line := range theirs {
		var want []string
		if err := json.Unmarshal(line, &want); err != nil || !slices.Equal(ours[i], want) {
			t.Errorf("message %d (%v):\n got %s\nwant %s", i, err, ours[i], want)
		}
	}
}
