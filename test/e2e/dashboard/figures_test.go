//go:build integration

package dashboard

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// restart kills the process, and starts one that the open page can reach.
func (s *site) restart() {
	address := s.Admin()
	text, err := os.ReadFile(s.ConfigFile()) // the file ends with its process
	must(s.t, err)
	s.Kill()
	path := filepath.Join(s.t.TempDir(), "config.yaml")
	must(s.t, os.WriteFile(path, text, 0o600))
	s.Child = process.StartFile(s.t, path, address, process.Options{})
}

func (s *site) editConfig(old, replacement string) {
	text, err := os.ReadFile(s.ConfigFile())
	must(s.t, err)
	must(s.t, os.WriteFile(s.ConfigFile(), []byte(strings.Replace(string(text), old, replacement, 1)), 0o600))
}

// awaitStopWithLag requires that no report shows a lag below the age of a change, until one shows the stop.
func (s *site) awaitStopWithLag(committedBefore time.Time) {
	s.t.Helper()
	least := time.Since(committedBefore).Seconds()
	s.Await("a stop with a known lag", patience, func(r *admin.Report) bool {
		d := r.Destinations[0]
		if !d.LagUnknown && d.LagSeconds < least {
			s.t.Fatalf("the lag is %v s for a change of %v s ago: %+v", d.LagSeconds, least, d)
		}
		return d.Phase == "failed" && !d.LagUnknown
	})
	metrics := s.Metrics()
	if lag := min(metrics["binlogmq_lag_seconds"], metrics["binlogmq_sink_lag_seconds"]); lag < least {
		s.t.Errorf("a metric has the lag %v s for a change of %v s ago", lag, least)
	}
	s.await("/^\\d/.test(document.querySelectorAll('.tile strong')[1].innerText)")
}

func TestLagOfAStopSurvivesRetriesAndRestarts(t *testing.T) {
	largeRow := []string{"CREATE TABLE notes (id INT PRIMARY KEY, note TEXT)", "INSERT INTO notes VALUES (1, REPEAT('x', 9000))"}
	for name, statements := range map[string][]string{
		"a large row":           largeRow,
		"a large row on Pulsar": largeRow,
		"a statement":           {"SET binlog_format = STATEMENT", "UPDATE orders SET id = 4 WHERE id = 3"},
	} {
		t.Run(name, func(t *testing.T) {
			sink := `{name: a, max_message_bytes: 4096, file: {path: "%[1]s/a"}}`
			if strings.HasSuffix(name, "Pulsar") {
				testenv.FullOnly(t)
				broker := testenv.Pulsar(t)
				sink = fmt.Sprintf(`{name: a, max_message_bytes: 4096, pulsar: {url: %q, admin_url: %q}}`, broker.URL, broker.AdminURL)
			}
			s := openSite(t, testenv.MySQL(t, "mysql"), sink)
			s.exec(statements...)
			committed := time.Now()
			s.Await("the stop, and a lag that a restart could lose", patience, func(r *admin.Report) bool {
				return r.Destinations[0].Phase == "failed" && time.Since(committed) > 2*time.Second
			})
			s.awaitStopWithLag(committed)
			if !strings.Contains(name, "statement") { // the page offers no hopeless retry
				s.click("header [data-action=retry]")
				s.see("#events", `Applied choice "retry"`)
				s.awaitStopWithLag(committed)
			}
			s.restart()
			s.awaitStopWithLag(committed)
		})
	}
}

func TestReloadAppliesWhatItsDialogShowed(t *testing.T) {
	output := filepath.Join(t.TempDir(), "out")
	sink := fmt.Sprintf(`{name: a, file: {path: %q}, columns: [{table: "*.users", mask: [mail]}]}`, strings.ReplaceAll(output, "%", "%%"))
	s := openSite(t, testenv.MySQL(t, "mysql"), sink, "CREATE TABLE users (id INT PRIMARY KEY, mail TEXT, phone TEXT, note TEXT)")
	s.editConfig("[mail]", "[mail, phone]")
	s.click("#reload")
	s.see("#confirm", "phone")
	s.editConfig("[mail, phone]", "[phone]")
	s.click("#confirm-apply")
	s.see("#events", "Reload applied")

	s.exec("INSERT INTO users VALUES (1, 'private-mail', 'private-phone', 'public-note')")
	var published []byte
	s.Await("the row", patience, func(*admin.Report) bool {
		published, _ = os.ReadFile(output) // it may not exist yet
		return strings.Contains(string(published), "public-note")
	})
	if strings.Contains(string(published), "private-") {
		t.Errorf("a column that the dialog showed as masked was published: %s", published)
	}
}

// ignoreChangedButtons lets a poll turn Resume into Pause while the mouse button is down.
func ignoreChangedButtons(t *testing.T, b *browser) {
	e := newFakeEngine()
	e.destination.Sinks[0].State = admin.Paused
	e.destination.Sinks[0].PausedSince = time.Now()
	e.show(t, b, admin.Access{})
	b.use("[data-sink=search][data-action=resume]", "e.scrollIntoView({block: 'center'}), window.box = e.getBoundingClientRect()")
	b.eval("window.fetched = []; window.realFetch = fetch; window.fetch = (url, options) => (fetched.push(url), realFetch.call(window, url, options))")
	mouse := func(kind string) {
		b.do("Input.dispatchMouseEvent", object{"type": kind, "x": b.eval("box.x + box.width / 2"), "y": b.eval("box.y + box.height / 2"), "button": "left", "clickCount": 1})
	}
	mouse("mousePressed")
	e.update(func() { e.destination.Sinks[0].State = "running" })
	b.see("[data-sink=search][data-action=pause]", "Pause")
	mouse("mouseReleased")
	b.eval("window.before = fetched.length")
	b.await("fetched.length > before") // the next poll
	if b.eval("fetched.some(url => url.endsWith('/pause'))") != false {
		t.Error("a click that began on Resume paused the sink")
	}
}
