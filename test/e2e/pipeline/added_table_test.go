//go:build integration

package pipeline

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// I3: After a crash, a sink first replays with its former tables. On Kafka, an added table still gets
// every change since the last published one. Pulsar cannot say which that is, so the table gets a drift record.
func TestTableAddedAfterKill(t *testing.T) {
	t.Parallel()
	for _, broker := range []string{"kafka", "transactional", "pulsar-wire"} {
		t.Run(broker, func(t *testing.T) {
			t.Parallel()
			var to target
			if broker == "transactional" {
				testenv.FullOnly(t)
				to = &transactionalTarget{kafkaTarget: &kafkaTarget{testenv.Kafka(t), testenv.Name(t), "canal-json"}}
			} else {
				to = targets(t, broker)
			}
			db := testenv.MySQL(t, "mysql84")
			schema := db.Database()
			insert := func(table string, ids ...int) {
				for _, id := range ids {
					db.Exec(fmt.Sprintf("INSERT INTO %s.%s VALUES (%d)", schema, table, id))
				}
			}
			for _, table := range []string{"orders", "added"} {
				db.Exec(fmt.Sprintf("CREATE TABLE %s.%s (id INT PRIMARY KEY)", schema, table))
			}
			// The cursor is saved rarely, so that the kill leaves published messages after it.
			config := fmt.Sprintf(`
meta: { file: { directory: %q }, save_interval: 1h }
destinations:
  - name: %[2]s
    source: { address: %q, user: %s, password: %s }
    tables: [%[2]s.orders]
    sinks:
      - name: out
        %[6]s
`, t.TempDir(), schema, db.Addr, db.ReplUser, db.ReplPassword, to.sink())
			p := process.Start(t, config)
			p.AwaitReady()
			insert("orders", 1, 2, 3)
			p.CatchUp(db, patience)
			// A first start reconciles if other tests write meanwhile. A kill during that gives a drift record on Kafka too.
			if strings.Contains(p.Log(), "topic read for reconciliation") {
				process.Eventually(t, "the end of the reconciliation", patience, func() bool { return strings.Contains(p.Log(), "reconciliation complete") })
			}
			p.Kill()
			insert("added", 1, 2)
			insert("orders", 4)
			insert("added", 3)

			p = process.Start(t, strings.Replace(config, ".orders]", ".*]", 1))
			p.Await("the end of the replay", patience, func(*admin.Report) bool { return strings.Contains(p.Log(), replayComplete) })
			insert("added", 4)
			p.CatchUp(db, patience)
			var drifted []string
			p.Await("the status", patience, func(r *admin.Report) bool {
				for _, d := range r.Destinations[0].Sinks[0].Notes().Drift {
					drifted = append(drifted, d.Table+" "+d.Cause)
				}
				return true
			})
			p.Stop()

			wantAdded, wantDrift := 4, []string(nil)
			if broker == "pulsar-wire" {
				wantAdded, wantDrift = 1, []string{schema + ".added skipped"}
			}
			if orders, added := len(to.read(t, "orders")), len(to.read(t, "added")); orders != 4 || added != wantAdded {
				t.Errorf("orders has %d messages and added has %d; want 4 and %d", orders, added, wantAdded)
			}
			if !slices.Equal(drifted, wantDrift) {
				t.Errorf("drift records: %q; want %q", drifted, wantDrift)
			}
		})
	}
}
