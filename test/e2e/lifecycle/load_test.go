//go:build integration

package lifecycle

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/workload"
)

var tables = []string{"users", "orders"}

const phone = "555-0100"

// load is the number of rows in each table, and the pause after each statement of five rows.
type load struct {
	keys  int
	pause time.Duration
}

var (
	lightLoad = load{keys: 100, pause: 100 * time.Millisecond} // about 50 rows per second
	heavyLoad = load{keys: 500, pause: 25 * time.Millisecond}  // about 200
)

// startLoad writes to both tables in turn. Each change adds one to its row's version.
func (d *deployment) startLoad(l load) (stop func()) {
	conn := d.db.Connect(d.schema)
	ctx, cancel := context.WithCancel(d.t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			var rows []string
			for i := range 5 {
				rows = append(rows, fmt.Sprintf("(%d, '%s', 1)", (n/2*5+i)%l.keys, phone))
			}
			if _, err := conn.Execute("INSERT INTO " + tables[n%2] + " VALUES " + strings.Join(rows, ",") + " ON DUPLICATE KEY UPDATE version = version + 1"); err != nil {
				d.t.Error(err)
				return
			}
			time.Sleep(l.pause)
		}
	})
	stop = func() { cancel(); wg.Wait() }
	d.t.Cleanup(stop)
	return stop
}

func (d *deployment) awaitSnapshots() {
	d.t.Helper()
	d.await("the snapshots", func(s *admin.Destination) bool {
		return s.Snapshot != nil && len(s.Snapshot.Queue) == 0 && s.Snapshot.Chunks == 0
	})
}

// checkTopics reads all topics with independent consumers. The load must have stopped.
func (d *deployment) checkTopics() {
	d.awaitSnapshots()
	owner, _ := d.owner()
	d.nodes[owner].CatchUp(d.db, patience)
	for _, table := range tables {
		topic := d.schema + "." + table
		d.checkTopic(table, func(each func(workload.Message)) { consume.Kafka(d.t, d.kafka, topic, true, each) })
		d.checkTopic(table, func(each func(workload.Message)) {
			consume.Pulsar(d.t, d.pulsar, "persistent://public/default/"+topic, each)
		})
	}
}

// checkTopic requires every version of every row once and in order, and the
// last phone of each user to be masked. The history of orders starts when the
// table was added.
func (d *deployment) checkTopic(table string, read func(func(workload.Message))) {
	t, versions, masked, seen := d.t, map[string]int{}, map[string]bool{}, map[string]bool{}
	read(func(m workload.Message) {
		change, err := workload.Parse("canal-json", m.Value)
		must(t, err)
		version, err := strconv.Atoi(*change.Data["version"])
		must(t, err)
		id, sequence := *change.Data["id"], m.Headers["seq"]
		want := versions[id] + 1
		if m.Headers["snapshot"] != "" {
			want--
		}
		if seen[sequence] || version != want && (table == "users" || versions[id] != 0) {
			t.Fatalf("%s: row %s has version %d at sequence %s, want %d once", m.Topic, id, version, sequence, want)
		}
		versions[id], masked[id], seen[sequence] = version, *change.Data["phone"] != phone, true
	})
	for _, row := range d.db.Query("SELECT id, version FROM " + d.schema + "." + table) {
		if id := row[0]; strconv.Itoa(versions[id]) != row[1] || masked[id] != (table == "users") {
			t.Fatalf("%s: row %s ends at version %d, want %s; masked: %t", table, id, versions[id], row[1], masked[id])
		}
	}
	t.Logf("%s: %d messages", table, len(seen))
}
