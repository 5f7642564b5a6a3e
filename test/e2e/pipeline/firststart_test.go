//go:build integration

package pipeline

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/client"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// newMinimalRun has the table t, and a file with only the keys that it needs. to is "" for Canal clients.
func newMinimalRun(t *testing.T, db *testenv.Server, store, to string) *run {
	r := &run{t: t, db: db, schema: db.Database()}
	db.Exec("CREATE TABLE " + r.schema + ".t (code INT PRIMARY KEY, balance INT)")
	meta := fmt.Sprintf("file: { directory: %q }", t.TempDir())
	switch store {
	case "mysql":
		meta = fmt.Sprintf("mysql: { address: %q, user: %s, password: %q, database: %s }", db.Addr, db.User, db.Password, db.Database())
	case "zookeeper":
		meta = fmt.Sprintf("zookeeper: { auth: false, servers: %q, root: /%s }", testenv.ZooKeeper(t).Servers[0], r.schema)
	}
	r.config = fmt.Sprintf(`
meta: { %s }
destinations:
  - name: %s
    source: { address: %q, user: %s, password: %s }
    tables: ["%[2]s.*"]
`, meta, r.schema, db.Addr, db.ReplUser, db.ReplPassword)
	if to != "" {
		r.target = targets(t, to)
		r.config += fmt.Sprintf("    sinks:\n      - name: out\n        codec: %s\n        %s\n", r.target.codec(), r.target.sink())
	}
	return r
}

func (r *run) replace(old, new string) { r.config = strings.Replace(r.config, old, new, 1) }
func (r *run) addDeployment()          { r.config = "deployment: production" + r.config }
func (r *run) renameDestination()      { r.replace("name: "+r.schema, "name: new_"+r.schema) }
func (r *run) setStart(start string)   { r.replace("    tables:", "    start: "+start+"\n    tables:") }

func (r *run) expectOutput(exitCode int, want string, args ...string) {
	r.t.Helper()
	if out := r.expectCommand(exitCode, args...); !strings.Contains(out, want) {
		r.t.Errorf("%v lacks %q:\n%s", args, want, out)
	}
}

// applyAdvice expects the start to stop, and applies the choice that the error recommends.
func (r *run) applyAdvice(code errcode.Code) {
	r.t.Helper()
	p := process.Start(r.t, r.config)
	expectStop(r.t, p, code)
	choice := regexp.MustCompile(`--choice (\S+)`).FindStringSubmatch(p.Log())
	if choice == nil {
		r.t.Fatalf("no choice in\n%s", p.Log())
	}
	r.expectCommand(0, "recover", "--choice", choice[1], "--yes")
}

// I3: nothing is dropped silently.
func TestRenamedPipelineTakesOver(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		store, to string
		rename    func(*run)
		crashes   bool // with messages after its cursor, and with its lease
	}{
		"deployment":  {"mysql", "kafka", (*run).addDeployment, true},
		"destination": {"file", "kafka", (*run).renameDestination, false},
		"all names": {"zookeeper", "pulsar", func(r *run) {
			r.addDeployment()
			r.renameDestination()
			r.replace("name: out", "name: other")
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "deployment" {
				testenv.FullOnly(t)
			}
			t.Parallel()
			r := newMinimalRun(t, testenv.MySQL(t, "mysql84"), c.store, c.to)
			r.replace("meta: {", "meta: { save_interval: 1h,")
			r.publish("INSERT INTO t VALUES (1, 100)")
			p := process.Start(t, r.config)
			r.db.Exec("UPDATE t SET balance = 200")
			r.settle(p)
			effect := "nothing is skipped or repeated"
			if c.crashes {
				p.Kill()
				effect = "only changes that follow a missing one"
			} else {
				p.Stop()
			}
			r.db.Exec("UPDATE t SET balance = 300")
			c.rename(r)

			expectStop(t, process.Start(t, r.config), errcode.StatePredecessor)
			r.expectOutput(1, "--choice take-over", "check")
			r.expectOutput(1, effect, "recover", "--json")
			r.applyAdvice(errcode.StatePredecessor)
			r.publish("UPDATE t SET balance = 400")
			r.expectBalances("100", "200", "300", "400")
		})
	}
}

// File state keeps its cursors, but the broker sees another producer.
func TestRenamedDeploymentWithFileState(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		to, delivery string
		crashes      bool
	}{
		"pulsar":                    {"pulsar", "", false},
		"pulsar after crash":        {"pulsar", "", true},
		"sequenced after crash":     {"kafka", "sequenced", true},
		"transactional after crash": {"kafka", "transactional", true},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "pulsar" && name != "sequenced after crash" {
				testenv.FullOnly(t)
			}
			t.Parallel()
			r := newMinimalRun(t, testenv.MySQL(t, "mysql84"), "file", c.to)
			r.replace("meta: {", "meta: { save_interval: 1h,")
			r.replace("kafka: {", "kafka: { delivery: "+c.delivery+",")
			r.publish("INSERT INTO t VALUES (1, 100)")
			p := process.Start(t, r.config)
			r.db.Exec("UPDATE t SET balance = 200")
			r.settle(p)
			if c.crashes {
				p.Kill()
			} else {
				p.Stop()
			}
			r.db.Exec("UPDATE t SET balance = 300")
			if c.crashes {
				r.addDeployment()
				r.expectOutput(1, "may have published messages after the saved position", "check")
				expectStop(t, process.Start(t, r.config), errcode.SinkReplayRequired)
				r.replace("deployment: production", "")
				r.publish()
			}
			r.addDeployment()
			r.publish("UPDATE t SET balance = 400")
			r.replace("deployment: production", "")

			p = process.Start(t, r.config)
			r.db.Exec("UPDATE t SET balance = 500")
			r.settle(p)
			p.Await("the status", patience, func(report *admin.Report) bool {
				if drift := report.Destinations[0].Sinks[0].Notes().Drift; len(drift) > 0 {
					t.Errorf("drift: %+v", drift)
				}
				return true
			})
			p.Stop()
			r.expectBalances("100", "200", "300", "400", "500")
		})
	}
}

func TestTakeoverAfterARenamingReload(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for _, store := range []string{"file", "mysql"} {
		r := newMinimalRun(t, testenv.MySQL(t, "mysql84"), store, "file")
		r.config = "on_failure: wait" + r.config
		p := process.Start(t, r.config)
		awaitStreaming(p)
		r.db.Exec("INSERT INTO " + r.schema + ".t VALUES (1, 100)")
		r.settle(p)
		r.renameDestination()
		p.WriteConfig(r.config)
		// With a shared store, it returns before the destination has its lease.
		if out := process.Command(t, "reload", "-c", p.ConfigFile()).Result(); !strings.Contains(out.Stdout, "binlogmq recover") {
			t.Fatalf("reload printed %+v", out)
		}
		p.Await("the stop", patience, func(r *admin.Report) bool {
			d := r.Destinations[0]
			return d.Phase == "failed" && strings.Contains(d.Error, errcode.StatePredecessor.Tag())
		})
		r.db.Exec("UPDATE " + r.schema + ".t SET balance = 200")
		process.Command(t, "recover", "--choice", "take-over", "--yes", "-c", p.ConfigFile()).Expect(0)
		r.settle(p)
		p.Stop()
		r.expectBalances("100", "200")
	}
}

// Without FULL metadata, only the predecessor's schema history can decode its backlog.
func TestTakeoverKeepsTheSchemaHistory(t *testing.T) {
	t.Parallel()
	r := newMinimalRun(t, testenv.MySQL(t, "mysql"), "file", "file")
	r.publish("INSERT INTO t VALUES (1, 100)", "ALTER TABLE t ADD note TEXT FIRST")
	r.db.Exec("UPDATE t SET balance = 200")
	r.db.Exec("ALTER TABLE t DROP note")
	if err := os.Remove(r.target.(*fileTarget).path); err != nil { // it was rotated
		t.Fatal(err)
	}
	r.renameDestination()
	r.applyAdvice(errcode.StatePredecessor)
	r.publish("UPDATE t SET balance = 300")
	r.expectBalances("200", "300")
}

func TestNewPipelineAlongsideAnUnusedOne(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	r := newMinimalRun(t, testenv.MySQL(t, "mysql84"), "mysql", "kafka")
	r.publish("INSERT INTO t VALUES (1, 100)")
	r.db.Exec("UPDATE t SET balance = 200")

	staging := *r
	staging.config = "deployment: staging" + r.config
	staging.target = targets(t, "kafka")
	staging.replace(r.target.sink(), staging.target.sink())
	staging.publish("UPDATE t SET balance = 300")
	staging.expectBalances("300")

	r.addDeployment()
	r.expectOutput(0, "SKIPS", "recover", "--choice", "start-new", "--yes")
	r.publish("UPDATE t SET balance = 400")
	r.expectBalances("100", "400")
}

func TestFileWithLinesRevealsLostState(t *testing.T) {
	t.Parallel()
	r := newMinimalRun(t, testenv.MySQL(t, "mysql84"), "file", "file")
	r.publish("INSERT INTO t VALUES (1, 100)")
	r.loseState()
	r.db.Exec("UPDATE t SET balance = 200")
	r.expectOutput(1, string(errcode.SinkStateLost), "check")
	r.applyAdvice(errcode.SinkStateLost)
	p := process.Start(t, r.config)
	process.Eventually(t, "the snapshot", patience, func() bool { return len(r.target.read(t, "t")) == 2 })
	p.Stop()

	r.loseState()
	r.expectCommand(0, "recover", "--choice", "start-new", "--yes")
	r.publish("UPDATE t SET balance = 300")
	r.expectBalances("100", "200", "300")
}

// canalBalances subscribes, and returns the balances up to the one that it inserts itself. Then it unsubscribes.
func (r *run) canalBalances(address, last string) (balances []string) {
	r.t.Helper()
	ctx := r.t.Context()
	must := func(err error) {
		r.t.Helper()
		if err != nil {
			r.t.Fatal(err)
		}
	}
	c, err := client.NewTCP(client.TCPOptions{Address: address, Destination: r.schema})
	must(err)
	must(errors.Join(c.Connect(ctx), c.Subscribe(ctx, "")))
	r.db.Exec("INSERT INTO " + r.schema + ".t VALUES (" + last + ", " + last + ")")
	process.Eventually(r.t, "the client's own row", patience, func() bool {
		m, err := c.Get(ctx, 100, client.NoWait)
		must(err)
		for _, raw := range m.Entries {
			entry, err := client.ParseEntry(raw)
			must(err)
			if entry.Type != client.RowData {
				continue
			}
			change, err := client.ParseRowChange(entry.Store)
			must(err)
			for _, row := range change.Rows {
				balances = append(balances, row.After[1].Value)
			}
		}
		return slices.Contains(balances, last)
	})
	must(errors.Join(c.Unsubscribe(ctx), c.Disconnect(ctx)))
	return balances
}

func TestFirstCanalClientBeginsAtTheSavedStart(t *testing.T) {
	t.Parallel()
	r := newMinimalRun(t, testenv.MySQL(t, "mysql"), "mysql", "")
	start := func() (*process.Child, string) {
		address := process.FreeAddress(t)
		p := process.Start(t, fmt.Sprintf("canal: { listen: %q }%s", address, r.config))
		p.Await("readiness", patience, (*admin.Report).Ready)
		return p, address
	}
	p, _ := start()
	r.db.Exec("INSERT INTO " + r.schema + ".t VALUES (1, 100)")
	p.Stop()
	r.db.Exec("UPDATE " + r.schema + ".t SET balance = 200")
	p, address := start()
	p.Await("the lease", patience, func(r *admin.Report) bool { return r.Destinations[0].Phase == "running" })
	if got := r.canalBalances(address, "300"); !slices.Equal(got, []string{"100", "200", "300"}) {
		t.Errorf("the first client got %v", got)
	}

	// Nothing is saved now, which must not keep a standby from being ready.
	standby, _ := start()
	standby.Stop()
	p.Stop()
	p, address = start()
	p.Await("the lease", patience, func(r *admin.Report) bool { return r.Destinations[0].Phase == "running" })
	if got := r.canalBalances(address, "400"); !slices.Equal(got, []string{"400"}) {
		t.Errorf("after it had unsubscribed, the client got %v", got)
	}
}

func TestPurgedStartTimeIsALostPosition(t *testing.T) {
	testenv.FullOnly(t)
	const past = "2001-01-01T00:00:00Z"
	perDatabase(t, testenv.ByTier([]string{"mysql"}, []string{"mysql", "mysql84", "mariadb"}), func(t *testing.T, kind string) {
		db := testenv.NewMySQL(t, kind)
		fromThePast := func() *run {
			r := newMinimalRun(t, db, "file", "file")
			r.setStart(past)
			db.Exec("INSERT INTO " + r.schema + ".t VALUES (1, 100)")
			return r
		}
		whole := fromThePast()
		whole.publish()
		whole.expectBalances("100")

		stops, follows := fromThePast(), fromThePast()
		db.PurgeBinlog()
		purged := string(errcode.SourceBinlogPurged)
		whole.expectOutput(1, purged, "cursor", "set", "--at", past, "--yes")
		whole.expectCommand(0, "cursor", "set", "--at", time.Now().Add(time.Hour).Format(time.RFC3339), "--yes")

		stops.expectOutput(1, purged, "check")
		expectStop(t, process.Start(t, stops.config), errcode.SourceBinlogPurged)
		db.Exec("UPDATE " + stops.schema + ".t SET balance = 200")
		stops.expectCommand(0, "recover", "--choice", "earliest", "--yes")
		stops.publish()
		stops.expectBalances("200")

		follows.replace("    tables:", "    on_lost_position: earliest\n    tables:")
		follows.expectOutput(0, purged, "check")
		db.Exec("UPDATE " + follows.schema + ".t SET balance = 200")
		follows.publish()
		follows.expectBalances("200")
		follows.expectOutput(0, "lost_position", "recover")
	})
}
