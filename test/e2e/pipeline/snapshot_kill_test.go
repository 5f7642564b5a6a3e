//go:build integration

package pipeline

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// rangedRows makes each table long enough to be split at chunks of 16 KiB.
const rangedRows = 1500

// rangedTables have keys that are computed from the row number n.
var rangedTables = []struct {
	workload.Table
	columns, key string
}{
	{workload.Table{Name: "composite", Key: []string{"tenant", "id"}}, "id INT", "n"},
	{workload.Table{Name: "sparse", Key: []string{"id"}}, "id BIGINT", "n*n*n"},
	{workload.Table{Name: "uuids", Key: []string{"id"}}, "id CHAR(32)", "MD5(n)"},
}

// TestParallelSnapshotKills kills the process while it reads several tables and
// ranges under writes. BINLOGMQ_SNAPSHOT_KILLS is the total for both servers.
func TestParallelSnapshotKills(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	total := 12
	if n, err := strconv.Atoi(os.Getenv("BINLOGMQ_SNAPSHOT_KILLS")); err == nil {
		total = n
	}
	for _, kind := range []string{"mysql", "mysql84"} { // without and with GTIDs
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			r := newRun(t, testenv.MySQL(t, kind), &kafkaTarget{testenv.Kafka(t), testenv.Name(t), "canal-json"})
			r.startWithSnapshot("snapshot: { workers: 4, chunk_bytes: 16KiB, max_pending: 512KiB }")
			r.createRangedTables()
			p := process.Start(t, r.config)
			p.AwaitReady()
			stop := r.changeRangedTables()
			requests, rng := 1, rand.New(rand.NewPCG(*seed, 3))
			for range (total + 1) / 2 {
				requests += r.awaitSnapshotRows(p)
				time.Sleep(time.Duration(rng.IntN(30)) * time.Millisecond)
				p.Kill()
				p = process.Start(t, r.config)
			}
			p.AwaitReady()
			changes := stop()
			out, err := process.Command(t, "snapshot", "start", "--wait", "-c", p.ConfigFile(), "--admin", p.Admin()).CombinedOutput()
			if err != nil || !strings.Contains(string(out), " finished in ") {
				t.Fatalf("snapshot start --wait: %v: %s", err, out)
			}
			r.settle(p)
			p.Stop()
			r.checkRangedTables(requests+1, changes, strings.Fields(string(out))[1])
			t.Logf("%d snapshots and %d changes; --wait printed:\n%s", requests+1, changes, out)
		})
	}
}

func (r *run) createRangedTables() {
	for _, table := range rangedTables {
		name := r.schema + "." + table.Name
		r.db.Exec(fmt.Sprintf("CREATE TABLE %s (n BIGINT, tenant CHAR(1), %s, ver INT, pad TEXT, PRIMARY KEY (%s), KEY (n))", name, table.columns, strings.Join(table.Key, ",")))
		var rows []string
		for n := range rangedRows {
			rows = append(rows, fmt.Sprintf("(%d, n%%3, %s, 0, REPEAT('x', 500))", n, table.key))
		}
		r.db.Exec("INSERT INTO " + name + " VALUES " + strings.Join(rows, ","))
	}
}

// changeRangedTables inserts, updates, moves and deletes rows with an odd n until
// stop, which returns the number of changes.
func (r *run) changeRangedTables() (stop func() int64) {
	ctx, cancel := context.WithCancel(r.t.Context())
	conn, rng := r.db.Connect(r.schema), rand.New(rand.NewPCG(*seed, 4))
	var changes int64
	var writer sync.WaitGroup
	writer.Go(func() {
		for version := 1; ctx.Err() == nil; version++ {
			table, n := rangedTables[rng.IntN(len(rangedTables))], rng.IntN(rangedRows)|1
			result, err := conn.Execute([]string{
				fmt.Sprintf("UPDATE %s SET ver=%d WHERE n%%2=1 AND n BETWEEN %d AND %d", table.Name, version, n, n+8),
				fmt.Sprintf("UPDATE IGNORE %s SET n=%d, tenant=n%%3, id=%s, ver=%d WHERE n=%d", table.Name, rng.IntN(rangedRows)|1, table.key, version, n),
				fmt.Sprintf("INSERT IGNORE INTO %s VALUES (%d, n%%3, %s, %d, 'new')", table.Name, n, table.key, version),
				fmt.Sprintf("DELETE FROM %s WHERE n=%d", table.Name, n),
			}[rng.IntN(4)])
			if err != nil {
				r.t.Error(err)
				return
			}
			changes += int64(result.AffectedRows)
			time.Sleep(5 * time.Millisecond)
		}
	})
	r.t.Cleanup(writer.Wait)
	return func() int64 {
		cancel()
		writer.Wait()
		return changes
	}
}

// awaitSnapshotRows waits until this process is publishing a snapshot. It requests
// another whenever none is left, and returns how many.
func (r *run) awaitSnapshotRows(p *process.Child) (requests int) {
	first := int64(-1)
	p.Await("snapshot rows", patience, func(report *admin.Report) bool {
		s := report.Destinations[0].Snapshot
		switch {
		case !report.Ready() || s == nil:
			return false
		case len(s.Queue) == 0:
			response, err := p.Client(patience).Post("http://"+p.Admin()+"/api/destinations/"+r.schema+"/snapshot", "application/json", strings.NewReader("{}"))
			if err != nil || response.Body.Close() != nil || response.StatusCode != http.StatusAccepted {
				r.t.Fatalf("requesting a snapshot: %v, %v", response, err)
			}
			requests, first = requests+1, 0
		case first < 0:
			first = s.Rows
		}
		return s.Rows != first
	})
	return requests
}

// checkRangedTables requires that the topics equal the tables even without the last
// snapshot, and that every snapshot has each unchanged row exactly once.
func (r *run) checkRangedTables(requests int, changes int64, last string) {
	check := &workload.Checker{Codec: "canal-json", Schema: r.schema, Before: true}
	unchanged := map[[3]string]bool{}
	for _, table := range rangedTables {
		check.Tables = append(check.Tables, table.Table)
		for _, m := range r.target.read(r.t, table.Name) {
			request, _, _ := strings.Cut(m.Headers["snapshot"], "/")
			row, err := workload.Parse(check.Codec, m.Value)
			if err == nil && request != last {
				err = check.Add(m)
			}
			if err != nil {
				r.t.Fatal(err)
			}
			id := [3]string{request, table.Name, *row.Data["n"]}
			if unchanged[id] {
				r.t.Fatalf("row %v was published twice", id)
			}
			if n, _ := strconv.Atoi(id[2]); n%2 == 0 {
				unchanged[id] = true
			}
		}
	}
	if err := check.Compare(r.db.Connect("")); err != nil {
		r.t.Error(err)
	}
	if want := requests * len(rangedTables) * rangedRows / 2; len(unchanged) != want {
		r.t.Errorf("%d snapshots published %d unchanged rows, want %d", requests, len(unchanged), want)
	}
	if got := check.Sequences() - check.Snapshots; got != changes {
		r.t.Errorf("%d changes committed, %d published", changes, got)
	}
}
