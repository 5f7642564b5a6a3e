//go:build integration

package dashboard

import (
	"fmt"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const (
	oneIncident = "document.querySelectorAll('.incident').length === 1"
	noIncident  = "!document.querySelector('.incident')"
	phoneHeight = 660 // without the browser's bars
)

func TestIncidentsAndTables(t *testing.T) {
	db, kafka, b, dir := testenv.MySQL(t, "mysql"), testenv.Kafka(t), newBrowser(t), t.TempDir()
	schema, topic := db.Database(), kafka.Topic(1, "cleanup.policy=compact")
	create := func(name string) {
		db.Exec("CREATE TABLE " + schema + "." + name + " (id VARCHAR(20) PRIMARY KEY, note TEXT)")
	}
	config := func(limit int) string {
		return fmt.Sprintf(`
on_failure: wait
meta: {file: {directory: "%[1]s/state"}}
destinations:
  - name: %[2]s
    source: {address: %[3]q, user: %[4]q, password: %[5]q}
    tables: ["%[2]s.*"]
    sinks:
      - {name: archive, file: {path: "%[1]s/archive"}, max_message_bytes: %[6]d}
      - {name: search, kafka: {brokers: [%[7]q]}, topic: %[8]q, tables: ["*.orders"], auto_repair: {}, max_message_bytes: %[6]d}
`, dir, schema, db.Addr, db.ReplUser, db.ReplPassword, limit, kafka.Bootstrap[0], topic)
	}
	create("orders")
	p := process.Start(t, config(4096))
	p.AwaitReady()
	db.Exec("INSERT INTO " + schema + ".orders VALUES ('private-1', 'a'), ('private-2', REPEAT('x', 9000))")
	// Opening the page only now proves that its figures do not come from healthier times.
	p.Await("both sinks to stop", patience, func(r *admin.Report) bool { return r.Destinations[0].Phase == "failed" })
	b.openDashboard(p.Admin())
	b.see(".incident .location", schema+".orders")
	readIncident(b, "oversize")
	b.see(".incident h2", "/archive, "+schema+"/search")
	b.see("#tables td", topic)
	p.WriteConfig(config(65536))
	b.click(".recommended [data-action=reload]")
	b.see("#confirm", "max_message_bytes")
	b.click("#confirm-apply")
	b.await(noIncident)

	create("`" + markup + "`")
	db.Exec("INSERT INTO " + schema + ".orders VALUES ('private-3', 'b')")
	b.see("#tables td", markup) // it has no rows
	b.await("document.querySelectorAll('#tables .mirror .pill').length === 1")
	b.await("Number(document.querySelector('#tables [data-label^=Sent]').textContent) > 0")
	b.await("!document.querySelector('#injected') && !document.body.outerHTML.includes('private-')")
	b.screenshot("healthy")
	if len(b.failures) > 0 {
		t.Errorf("the browser reported %s", b.failures)
	}
}

// readIncident checks what holds for every stop.
func readIncident(b *browser, name string) {
	b.see(".incident summary", "Other choices")
	b.screenshot(name)
	b.await(oneIncident)
	b.await("['.cause', '.fix'].every(part => document.body.innerText.split(document.querySelector(part).innerText.slice(1)).length === 2)")
	b.await("!/private-|`/.test(document.body.outerHTML)")
	b.await(`!/unknown|No owner|\b0 in total/.test(document.querySelector('.tiles').innerText)`)
	b.emulate(390, "light")
	defer b.emulate(1280, "light")
	b.await("innerWidth === 390 && " + fitsTheView)
	b.screenshot(name + "-phone")
	b.await("document.querySelector('.recommended button').getBoundingClientRect().bottom < %d", phoneHeight)
}

func showBlockedSinks(t *testing.T, b *browser) {
	const grant = "GRANT SELECT ON `a-b`.* TO 'cdc'"
	e := newFakeEngine()
	for i := range e.destination.Sinks {
		s := &e.destination.Sinks[i]
		s.State, s.Error = "retrying", "[SINK_FAILED] pipeline shop, sink "+s.Name+": refused; fix: "+grant+", then run `binlogmq check`"
	}
	e.show(t, b, admin.Access{})
	b.see(".incident header", "retryingshop/search, shop/archive")
	b.see(".fix", grant+", then run binlogmq check")
	b.await(oneIncident + " && document.body.innerText.split(/refused/i).length === 2")
}
