//go:build integration

package pipeline

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/workload"
)

const (
	outboxRule = `outbox: [{table: $DB.outbox, topic: $TOPIC.$1, on_bad_row: divert, max_topics: 2, fields: [{column: owner}]}]`
	metadata   = `codec: debezium, debezium: {schemas.enable: false}, transactions: {topic: $TOPIC.txn}, heartbeat: {topic: $TOPIC.beat, interval: 500ms}`
)

var outboxCases = []shapingCase{{
	name: "outbox", tables: "$DB.outbox", transactional: true,
	before: outboxRule,
	after:  outboxRule + `, columns: [{table: $DB.outbox, mask: [owner]}]`,
	setup:  []string{"CREATE TABLE $DB.outbox (id INT PRIMARY KEY, aggregatetype VARCHAR(9), aggregateid VARCHAR(9), payload TEXT, owner TEXT)"},
	writes: []string{"INSERT INTO outbox VALUES ($ID, ELT($ID % 3, 'r1', 'r2'), 'k$ID', '$PHASE', 'private')", "DELETE FROM outbox WHERE id = $ID AND id % 5 = 0"},
	verify: verifyOutbox,
}, {
	name: "transaction metadata and heartbeats", transactional: true,
	before: metadata,
	after:  metadata + `, tombstones: false`,
	verify: verifyTransactions,
}, {
	// The saved settings partition by the column that the destination removes.
	name: "destination columns", tables: "$DB.narrow",
	before:   `partitioning: [{columns: [card]}]`,
	after:    `partitioning: []`,
	captured: `{table: $DB.narrow, exclude: [card]}`,
	setup:    []string{"CREATE TABLE $DB.narrow (id INT PRIMARY KEY, card TEXT, phase TEXT)"},
	writes:   []string{"INSERT INTO narrow VALUES ($ID, 'private$ID', '$PHASE')", "DELETE FROM narrow WHERE id = $ID AND id % 5 = 0"},
	verify: func(t *testing.T, s *shapingSink) {
		s.expectInserts(t, slices.DeleteFunc(s.read(t, "narrow"), func(m workload.Message) bool {
			return bytes.Contains(m.Value, []byte(`"DELETE"`))
		}), nil)
	},
}}

// expectInserts demands one message per insert and per snapshot of an existing
// row, and nothing private in late ones. Keys contain the ID.
func (s *shapingSink) expectInserts(t *testing.T, messages []workload.Message, visit func(id int, m workload.Message)) {
	streamed, snapshots := make([]int, len(s.phases)), make([]int, len(s.phases))
	for _, m := range messages {
		id, _ := strconv.Atoi(strings.Trim(string(m.Key), `{"id:}k`))
		if m.Headers["snapshot"] == "" {
			streamed[id]++
		} else {
			snapshots[id]++
		}
		if text := fmt.Sprintf("%s %v", m.Value, m.Headers); s.late(m) && strings.Contains(text, "private") {
			t.Errorf("leaked: %s", text)
		}
		if visit != nil {
			visit(id, m)
		}
	}
	for id, phase := range s.phases {
		if streamed[id] != min(len(s.operations(id)), 1) || phase == phaseExisting && id%5 != 0 && snapshots[id] != 2 {
			t.Errorf("row %d (%s): streamed %d times, in %d snapshots", id, phase, streamed[id], snapshots[id])
		}
	}
}

func verifyOutbox(t *testing.T, s *shapingSink) {
	topics := []string{"outbox", "r1", "r2"}
	s.expectInserts(t, s.read(t, topics...), func(id int, m workload.Message) {
		if !strings.Contains(m.Topic, s.prefix+"."+topics[id%3]) || id%3 > 0 && (string(m.Value) != s.phases[id] || m.Headers["id"] != strconv.Itoa(id)) {
			t.Errorf("row %d: %s in %s with %v", id, m.Value, m.Topic, m.Headers)
		}
	})
}

func verifyTransactions(t *testing.T, s *shapingSink) {
	s.expectComplete(t, s.histories(t, "debezium", s.read(t, "a"), nil)["a"])
	total, begun, tables := 0, false, map[string]int{}
	for _, m := range s.read(t, "a", "b", "txn") {
		if len(m.Value) == 0 || m.Headers["snapshot"] != "" {
			continue
		}
		var v struct {
			Status, ID  string
			Count       int `json:"event_count"`
			Collections []struct {
				Name  string `json:"data_collection"`
				Count int    `json:"event_count"`
			} `json:"data_collections"`
			Source      struct{ DB, Table string }
			Transaction json.RawMessage
		}
		if err := json.Unmarshal(m.Value, &v); err != nil {
			t.Fatal(err)
		}
		switch table := v.Source.DB + "." + v.Source.Table; v.Status {
		case "BEGIN":
			begun = true
		case "END":
			reported := map[string]int{}
			for _, c := range v.Collections {
				reported[c.Name] = c.Count
			}
			if !begun || v.ID != m.Headers["gtid"] || v.Count != total || !maps.Equal(reported, tables) {
				t.Fatalf("%s follows rows %v", m.Value, tables)
			}
			total, begun, tables = 0, false, map[string]int{}
		default:
			total++
			tables[table]++
			if want := fmt.Sprintf(`{"id":%q,"total_order":%d,"data_collection_order":%d}`, m.Headers["gtid"], total, tables[table]); string(v.Transaction) != want {
				t.Fatalf("got %s, want %s", v.Transaction, want)
			}
		}
	}
	if total > 0 {
		t.Error("the last transaction has no END")
	}
}
