//go:build integration

package dashboard

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/leak"
)

func TestMain(m *testing.M) { leak.Main(m) }

// markup is a valid table name.
const markup = "<img src=x id=injected>"

func TestDashboard(t *testing.T) {
	db, b := testenv.MySQL(t, "mysql"), newBrowser(t)
	schema := db.Database()
	table := schema + ".`" + markup + "`"
	db.Exec("CREATE TABLE " + table + " (id INT AUTO_INCREMENT PRIMARY KEY, note TEXT)")
	start := func(adminKeys string) *process.Child {
		p := process.StartWith(t, fmt.Sprintf(`
meta: {file: {directory: "%[1]s/state"}}
destinations:
  - name: %[2]s
    source: {address: %[3]q, user: %[4]q, password: %[5]q}
    tables: ["%[2]s.*"]
    snapshot: {rows_per_second: 1}
    sinks:
      - {name: archive, file: {path: "%[1]s/archive"}}
      - {name: broken, file: {path: "%[1]s/broken"}, key_columns: [{table: "*.*", columns: [missing]}]}
`, t.TempDir(), schema, db.Addr, db.ReplUser, db.ReplPassword), process.Options{Admin: adminKeys})
		p.AwaitReady()
		return p
	}

	p := start("token: s3cret")
	db.Exec("INSERT INTO " + table + " (note) VALUES ('row-data')" + strings.Repeat(", ('row-data')", 1999))
	origin := "http://" + p.Admin() + "/"
	b.open(origin)
	signIn(b)
	readPage(b)
	pressButtons(b, p)
	p.Kill()
	b.see("#offline", "out of date")
	b.await("/figures are \\d+s old/.test(document.querySelector('#offline').innerText)")
	for _, url := range b.requests {
		if !strings.HasPrefix(url, origin) {
			t.Errorf("the page requested %s", url)
		}
	}
	if len(b.failures) > 0 {
		t.Errorf("the browser reported %s", b.failures)
	}

	p = start("read_only: true")
	b.openDashboard(p.Admin())
	b.see("#process", "Read-only")
	b.await("!document.querySelector('.destination button:enabled')")
	p.Stop()

	p = start("")
	visitAnotherSite(b, p, schema)

	// The open page notices that a reload has removed the token.
	text, err := os.ReadFile(p.ConfigFile())
	must(t, err)
	must(t, os.WriteFile(p.ConfigFile(), []byte(strings.Replace(string(text), "token: "+process.Token+",", "", 1)), 0o600))
	process.Command(t, "reload", "-c", p.ConfigFile()).Expect(0)
	b.see("body", "The dashboard needs an admin token")
}

func signIn(b *browser) {
	b.submit("#login", "wrong")
	b.see("#login-error", "not accepted")
	b.see("#login", "admin.token_file")
	b.screenshot("login")
	b.submit("#login", "s3cret")
}

func readPage(b *browser) {
	b.see(".nodes", "this node")
	b.see(".busiest", markup)
	b.see(".incident code", "SINK_KEY_COLUMN_MISSING")
	b.see(".incident", markup)
	b.see(".incident .fix", "apply the edit")
	b.see(".destination > header .pill", "1 sink stopped")
	b.see("#events code", "SINK_KEY_COLUMN_MISSING")
	b.await("document.querySelectorAll('.chart .line').length >= 6")
	b.await("!document.querySelector('#injected') && !/row-data|NaN|undefined/.test(document.body.outerHTML)")
}

func pressButtons(b *browser, p *process.Child) {
	b.click("[data-action=snapshot]")
	b.submit("#snapshot", "uncaptured.table")
	b.see("#snapshot-error", "is not in the pipeline's tables")
	b.screenshot("dialog")
	b.submit("#snapshot", "")
	b.see(".snapshot", "0 of 1 table ")
	b.see(".snapshot-tables", markup)

	b.click("[data-sink=archive][data-action=pause]")
	p.Await("the sink to pause", patience, func(r *admin.Report) bool { return r.Destinations[0].Sinks[0].State == "paused" })
	b.emulate(1280, "dark")
	b.screenshot("dark")
	b.emulate(390, "light")
	b.await("innerWidth === 390 && document.documentElement.scrollWidth <= innerWidth")
	b.screenshot("phone")
	b.click("[data-sink=archive][data-action=resume]")
	p.Await("the sink to resume", patience, func(r *admin.Report) bool { return r.Destinations[0].Sinks[0].State == "running" })

	b.eval("window.confirm = (question) => window.asked = question")
	b.click("[data-action=cancel]")
	b.await("asked.includes('snapshot of all tables for all sinks')")
	b.await("!document.querySelector('.snapshot')")
	b.see("#events", "canceled after")
}

// visitAnotherSite proves that only the dashboard itself can use the listener.
func visitAnotherSite(b *browser, p *process.Child, destination string) {
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `<!doctype html>
<form method="post" target="result" action="http://%s/api/destinations/%s/pause"></form><iframe name="result"></iframe>
<script>
const form = document.forms[0];
fetch(form.action, {method: "POST", mode: "no-cors"});
fetch(form.action, {method: "POST", headers: {"Content-Type": "application/json"}, body: "{}"});
form.submit();
</script>`, p.Admin(), destination)
	}))
	defer site.Close()
	b.open(site.URL + "/")
	p.Await("three refusals and no pause", patience, func(r *admin.Report) bool {
		return strings.Count(p.Log(), "/pause status=401") >= 3 && r.Destinations[0].Sinks[0].State == "running"
	})
	b.openDashboard(p.Admin())
	b.click("header [data-action=pause]")
	b.see(".destination > header .pill", "Paused")
}
