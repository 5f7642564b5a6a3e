//go:build integration

package pipeline

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/test/workload"
)

const emailKey = `codec: debezium, key_columns: [{table: $DB.a, columns: [email]}], `

var ruleCases = []shapingCase{{
	name: "new column rules", tables: "$DB.a",
	before: emailKey + `columns: [{table: $DB.a, hash: [phone], hash_secret: first-pepper}]`,
	after:  emailKey + `columns: [{table: $DB.a, exclude: [password], mask: [phone], hash: [email], hash_secret: second-pepper, truncate: {bio: 3}}]`,
	verify: verifyColumnRules,
}, {
	name:   "routes and partitioning",
	before: `routes: [{regex: '.*\.[ab]', topic: $TOPIC.old}], partitioning: [{columns: [tenant]}]`,
	after:  `routes: [{table: "$DB.*", topic: $TOPIC.new}], partitioning: [{table: $DB.a, partition: 1}, {hash: maxwell}]`,
	verify: verifyRoutes,
}, {
	name: "new filter and exclusions in a shared topic", transactional: true,
	before: `topic: $TOPIC.all, tables: [$DB.a, $DB.b, $DB.c]`,
	after:  `topic: $TOPIC.all, tables: [$DB.a, $DB.c], filters: [{table: $DB.a, where: "state == 'open' && tenant != 2 && price > 0.1"}]`,
	verify: verifyWithheld,
}}

// rowHistory is what a consumer received for one row.
type rowHistory struct {
	ops                      []string
	snapshots, lateSnapshots int
}

// histories groups messages by table and ID. It calls visit, if set, for each row message.
func (s *shapingSink) histories(t *testing.T, codec string, messages []workload.Message, visit func(workload.Message, *workload.Change)) map[string][]rowHistory {
	all := map[string][]rowHistory{}
	for _, table := range []string{"a", "b", "c"} {
		all[table] = make([]rowHistory, len(s.phases))
	}
	for _, m := range messages {
		if len(m.Value) == 0 {
			continue
		}
		c, err := workload.Parse(codec, m.Value)
		if err != nil {
			t.Fatalf("%v: %s", err, m.Value)
		}
		id, _ := strconv.Atoi(*c.Data["id"])
		switch h := &all[c.Table][id]; {
		case m.Headers["snapshot"] == "":
			h.ops = append(h.ops, c.Op)
		case s.late(m):
			h.lateSnapshots++
		default:
			h.snapshots++
		}
		if visit != nil {
			visit(m, c)
		}
	}
	return all
}

// expectComplete demands every change once, and every existing row once per snapshot.
func (s *shapingSink) expectComplete(t *testing.T, rows []rowHistory) {
	t.Helper()
	for id, h := range rows {
		existing := s.phases[id] == phaseExisting && id%5 != 0
		if !slices.Equal(h.ops, s.operations(id)) || existing && (h.snapshots != 1 || h.lateSnapshots != 1) {
			t.Errorf("row %d (%s): got %+v, want %v", id, s.phases[id], h, s.operations(id))
		}
	}
}

func verifyColumnRules(t *testing.T, s *shapingSink) {
	late := false
	messages := s.read(t, "a")
	for _, m := range messages {
		if len(m.Value) > 0 { // a tombstone belongs to the delete before it
			late = s.late(m)
		}
		if text := fmt.Sprintf("%s %s %v", m.Key, m.Value, m.Headers); late && strings.Contains(text, "private") || strings.Contains(text, "private-phone") {
			t.Fatalf("leaked: %s", text)
		}
	}
	s.expectComplete(t, s.histories(t, "debezium", messages, nil)["a"])
	files, _ := filepath.Glob(filepath.Join(s.state, "*"))
	for _, file := range files {
		if data, _ := os.ReadFile(file); bytes.Contains(data, []byte("pepper")) {
			t.Errorf("%s contains the hash secret", file)
		}
	}
}

func verifyRoutes(t *testing.T, s *shapingSink) {
	rerouted := 0
	rows := s.histories(t, "canal-json", s.read(t, "old", "new"), func(m workload.Message, c *workload.Change) {
		id, want := *c.Data["id"], int32(0)
		switch {
		case strings.Contains(m.Topic, s.prefix+".old"):
			want = sink.Partition([]byte(*c.Data["tenant"]), shapingPartitions)
		case c.Table == "a":
			want = 1
			rerouted++
		default:
			for _, digit := range id {
				want = (31*want + digit) % shapingPartitions
			}
		}
		if key := fmt.Sprintf(`{"id":%q,"__source":"%s.%s.%s"}`, id, s.schema, s.schema, c.Table); string(m.Key) != key || m.Partition != want {
			t.Errorf("%s: key %s in partition %d, want %s in %d", m.Topic, m.Key, m.Partition, key, want)
		}
	})
	if rerouted == 0 {
		t.Error("the new route was never used")
	}
	s.expectComplete(t, rows["a"])
	s.expectComplete(t, rows["b"])
}

func verifyWithheld(t *testing.T, s *shapingSink) {
	rows := s.histories(t, "canal-json", s.read(t, "all"), func(m workload.Message, c *workload.Change) {
		rejected := c.Table == "b" || c.Table == "a" && (*c.Data["state"] != "open" || *c.Data["tenant"] == "2")
		if rejected && s.late(m) || c.Table == "c" && *c.Data["phase"] == phaseFinal {
			t.Errorf("leaked: %s", m.Value)
		}
	})
	s.expectComplete(t, rows["c"][:slices.Index(s.phases, phaseFinal)])
	for id, h := range rows["a"] {
		want := s.operations(id)
		if id%2 == 1 && id >= slices.Index(s.phases, phaseLate) {
			want = []string{"insert", "delete"} // the update leaves the filter
		} else if id%4 != 0 {
			continue
		}
		if !slices.Equal(h.ops, want) || s.phases[id] == phaseExisting && id%5 != 0 && h.lateSnapshots != 1 {
			t.Errorf("row %d (%s): got %+v, want %v", id, s.phases[id], h, want)
		}
	}
}
