//go:build integration

package dashboard

import (
	"fmt"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const idle = "!document.querySelector('dialog[open], [aria-busy]')"

// site is a destination with the table orders, and its dashboard.
type site struct {
	*browser
	*process.Child
	db     *testenv.Server
	schema string
}

// openSite starts a destination with these sinks, in which %[1]s is a directory.
func openSite(t *testing.T, db *testenv.Server, sinks string, statements ...string) *site {
	s := &site{browser: newBrowser(t), db: db, schema: db.Database()}
	s.exec("CREATE TABLE orders (id INT PRIMARY KEY)", "INSERT INTO orders VALUES (1), (2), (3)")
	s.exec(statements...)
	s.Child = process.Start(t, fmt.Sprintf(`
on_failure: wait
meta: {file: {directory: "%[1]s/state"}}
destinations:
  - name: %[2]s
    source: {address: %[3]q, user: %[4]q, password: %[5]q}
    tables: ["%[2]s.*"]
    sinks: [`+sinks+"]", t.TempDir(), s.schema, db.Addr, db.ReplUser, db.ReplPassword))
	s.AwaitReady()
	s.openDashboard(s.Admin())
	s.see("#process .good", "Healthy")
	t.Cleanup(func() {
		if len(s.failures) > 0 {
			t.Errorf("the browser reported %s", s.failures)
		}
	})
	return s
}

func (s *site) exec(statements ...string) {
	conn := s.db.Connect(s.schema)
	defer conn.Close()
	for _, statement := range statements {
		_, err := conn.Execute(statement)
		must(s.t, err)
	}
}

// never checks a condition during two polls of the page.
func (s *site) never(condition string) {
	s.t.Helper()
	for began := time.Now(); time.Since(began) < 4500*time.Millisecond; time.Sleep(50 * time.Millisecond) {
		if s.eval(condition) != false {
			s.t.Fatalf("%s\n%v", condition, s.eval("document.body.innerText"))
		}
	}
}

const (
	oneFile  = `{name: a, file: {path: "%[1]s/a"}}`
	twoFiles = oneFile + `, {name: b, file: {path: "%[1]s/b"}}`
)

func TestPausedSinkIsNotGreen(t *testing.T) {
	s := openSite(t, testenv.MySQL(t, "mysql"), twoFiles)
	s.press("[data-sink=a][data-action=pause]", 2, 250*time.Millisecond)
	s.await(idle)
	s.never("!document.querySelector('[data-sink=a][data-action=resume]')")
	s.await("document.activeElement.matches('[data-sink=a][data-action=resume]')")
	s.see(badge+".warn", "1 sink paused")
	s.see("#process .warn", "1 sink paused")
	s.click("[data-sink=b][data-action=pause]")
	s.see("#process .warn", "Paused")
	s.await("!document.querySelector('#process .good')")
	s.click("header [data-action=resume]")
	s.see("#process .good", "Healthy")
}

func TestSnapshotIsFinishedOnceItIsStored(t *testing.T) {
	for name, sinks := range map[string]string{"only sink": oneFile, "one of two": twoFiles} {
		t.Run(name, func(t *testing.T) {
			if sinks == oneFile {
				testenv.FullOnly(t)
			}
			s := openSite(t, testenv.MySQL(t, "mysql"), sinks)
			s.click("[data-sink=a][data-action=pause]")
			s.await(idle)
			s.click("header [data-action=snapshot]")
			s.submit("#snapshot", s.schema+".orders")
			s.see(".snapshot", "waiting for a")
			s.never("document.querySelector('#events').innerText.includes(' finished:')")
			s.see(".snapshot", s.schema+".orders")
			s.screenshot("unconfirmed")
			s.click("[data-sink=a][data-action=resume]")
			s.see("#events", "of "+s.schema+".orders finished: 3 rows in 1 table")
			s.await("!document.querySelector('.snapshot')")
		})
	}
}

func TestSnapshotDialog(t *testing.T) {
	s := openSite(t, testenv.MySQL(t, "mysql"), twoFiles, "CREATE TABLE `odd.name, too` (id INT PRIMARY KEY)")
	s.click("header [data-action=snapshot]")
	s.await("[...document.querySelectorAll('#snapshot datalist option')].some(e => e.value === '%s.orders')", s.schema)
	s.submit("#snapshot", s.schema+".orders, "+s.schema+".nope")
	s.see("#snapshot-error", "no such table on the source: "+s.schema+".nope")
	s.submit("#snapshot", ",")
	s.see("#snapshot-error", "names no table")
	s.submit("#snapshot", "`"+s.schema+"`.`orders`")
	s.see("#events", "finished: 3 rows in 1 table")
	s.click("#tables [data-action=snapshot][data-sink=b][data-pattern*=odd]")
	s.click("#snapshot .primary")
	s.see("#events", "finished: 0 rows in 1 table")
}

func TestBusiestOfManyTables(t *testing.T) {
	testenv.FullOnly(t)
	s := openSite(t, testenv.MySQL(t, "mysql"), oneFile)
	for i := range 105 { // more than the metrics count
		s.exec(fmt.Sprintf("CREATE TABLE t%d (id INT PRIMARY KEY) SELECT 0 AS id", i))
	}
	s.exec("INSERT INTO orders VALUES (4), (5), (6)")
	s.see(".busiest .table-row:first-of-type", s.schema+".orders")
	s.see("#tables th", "Sent since start")
}

func TestFailedRequestEndsWithItsCause(t *testing.T) {
	s := openSite(t, testenv.MySQL(t, "mysql"), oneFile)
	network := func(offline bool) {
		s.do("Network.emulateNetworkConditions", object{"offline": offline, "latency": 0, "downloadThroughput": -1, "uploadThroughput": -1})
	}
	network(true)
	s.click("[data-sink=a][data-action=pause]")
	s.see("#toast", "Request failed")
	s.never("!document.querySelector('#toast .problem')")
	network(false)
	s.await("!document.querySelector('#toast .problem')")
}

func TestHopelessRetryIsNotGreen(t *testing.T) {
	testenv.FullOnly(t)
	s := openSite(t, testenv.MySQL(t, "mysql"), oneFile+`, {name: b, file: {path: "%[1]s/b"}, key_columns: [{table: "*.late", columns: [missing]}]}`)
	s.exec("CREATE TABLE late (id INT PRIMARY KEY)", "INSERT INTO late VALUES (1)")
	s.click("[data-sink=b][data-action=retry]")
	s.never("Boolean(document.querySelector('#process .good'))")
}

func TestMirrorIncidents(t *testing.T) {
	testenv.FullOnly(t)
	kafka := testenv.NewKafka(t, 1)
	sink := fmt.Sprintf(`{name: a, mirror: true, auto_repair: {load: 100%%%%, delay: 1s}, kafka: {brokers: [%q]}}`, kafka.Bootstrap[0])
	dropped := []string{"a", "b", "c", "d", "`e.f`"}
	var create []string
	for _, table := range dropped {
		create = append(create, "CREATE TABLE "+table+" (id INT PRIMARY KEY) SELECT 1 AS id")
	}
	s := openSite(t, testenv.NewMySQL(t, "mysql"), sink, create...)
	s.see(".table-states", "6 equal")

	for _, table := range dropped {
		s.exec("DROP TABLE " + table)
	}
	s.see(".table-states", "5 need approval")
	s.await("document.querySelectorAll('#tables [data-choice=delete]').length === 5")
	s.screenshot("approvals")
	s.click("#tables [data-choice=delete][data-pattern$=f]")
	s.see("#confirm", s.schema+".e.f")
	s.click("#confirm-apply")
	s.see(".table-states", "4 need approval")

	s.exec("SET binlog_format = STATEMENT", "UPDATE orders SET id = 4 WHERE id = 3")
	s.see(".incident .recommended", "auto_repair then repairs the missed rows for a")
	s.await("!document.querySelector('[data-action=retry], [data-choice=retry]')")
	s.screenshot("statement")
	s.click(".incident [data-choice=skip]")
	s.click("#confirm-apply")
	s.see(badge, "Streaming")

	kafka.Kill(1)
	s.exec("INSERT INTO orders VALUES (5)")
	s.see(".sink .pill", "Retrying")
	s.click("[data-sink=a][data-action=pause]")
	const misleading = "/deleted topics|sink stopped|Stopped|Healthy/.test(document.querySelector('#process').innerText + document.querySelector('#overview').innerText)"
	s.Await("the pause", patience, func(r *admin.Report) bool { return r.Destinations[0].Sinks[0].State == admin.Paused })
	s.never(misleading)
	s.screenshot("outage-paused")
	s.click("[data-sink=a][data-action=resume]")
	s.see(".sink .pill", "Retrying")
	s.never(misleading)
	s.screenshot("outage-resumed")
}
