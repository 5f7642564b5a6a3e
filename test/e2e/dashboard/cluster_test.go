//go:build integration

package dashboard

import (
	"fmt"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestClusterThroughAStandby(t *testing.T) {
	testenv.FullOnly(t)
	db := testenv.MySQL(t, "mysql")
	schema := db.Database()
	state := db.Database()
	dir := t.TempDir()
	db.Exec("CREATE TABLE " + schema + ".orders (id INT PRIMARY KEY, note TEXT)")
	config := func(node string, limit int) string {
		login := fmt.Sprintf("address: %q, user: %q, password: %q", db.Addr, db.User, db.Password)
		return fmt.Sprintf(`
on_failure: wait
meta: {mysql: {%[1]s, database: %[2]s, node: %[3]s, lease_timeout: 1m}}
destinations:
  - name: %[4]s
    source: {%[1]s}
    tables: ["%[4]s.*"]
    sinks: [{name: archive, file: {path: "%[5]s/%[3]s"}, max_message_bytes: %[6]d}]
`, login, state, node, schema, dir, limit)
	}
	options := process.Options{Admin: "advertise: 127.0.0.1, token: s3cret"}
	owner := process.StartWith(t, config("cdc-1", 4096), options)
	owner.Await("the source", patience, func(r *admin.Report) bool { return r.Destinations[0].Connected })
	standby := process.StartWith(t, config("cdc-2", 4096), options)
	standby.AwaitReady()

	b := newBrowser(t)
	b.open("http://" + standby.Admin() + "/")
	b.submit("#login", "s3cret")
	b.see(".destination header", "Streamingon cdc-1")
	b.see(".nodes", "cdc-2this node")
	b.await("!document.querySelector('.nodes').innerText.includes('No standby')")
	b.see("#tables td", "orders")
	b.click(".sink [data-action=pause]")
	b.click(".sink [data-action=resume]")
	b.see("#events", "on cdc-1")

	db.Exec("INSERT INTO " + schema + ".orders VALUES (1, REPEAT('x', 9000))")
	b.see(".incident summary", "Other choices")
	b.screenshot("cluster-incident")
	standby.WriteConfig(config("cdc-2", 65536))
	b.click(".recommended [data-action=reload]")
	b.see("#toast", "CLUSTER_SETTINGS_DIFFER")
	owner.WriteConfig(config("cdc-1", 65536))
	b.click(".recommended [data-action=reload]")
	b.click("#confirm-apply")
	b.see("#process", "Healthy")
	b.await("[...document.querySelectorAll('#events li')].filter(e => e.innerText.includes('Reload applied') && !e.querySelector('.bad')).length === 2")

	owner.Kill()
	b.see(".nodes", "cdc-1No answer")
	b.see(".nodes", "No standby")
	b.see("#events", "on cdc-1")
	b.see("#process", "Needs attention")
	b.await(oneIncident)
	b.screenshot("cluster-silent")
	if len(b.failures) > 0 {
		t.Errorf("the browser reported %s", b.failures)
	}
}
