//go:build integration

package dashboard

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const (
	badge       = ".destination > header .pill"
	longTable   = "shop.order_fulfillment_status_history_archive"
	fitsTheView = "document.documentElement.scrollWidth <= innerWidth"
)

func oversized(id, position string) admin.Stop {
	const command = "binlogmq recover --config /etc/binlogmq/binlogmq.yaml --destination shop --sink search --yes --choice "
	return admin.Stop{
		ID: id, Destination: "shop", Sink: "search", Code: "SINK_MESSAGE_TOO_LARGE", Since: time.Now(),
		Error:       "[SINK_MESSAGE_TOO_LARGE] a row of " + markup + " at " + position + " is too large; fix: raise the limit. Then try again (recommended): " + command + "retry",
		Recommended: admin.Action{Choice: "retry"},
		Choices: []admin.Choice{
			{Name: "retry", Summary: "Start the sink again at its cursor.", Safe: true, Command: command + "retry"},
			{Name: "skip", Summary: "Skip the failing transaction.", Command: command + "skip",
				Effects: []admin.Effect{{Sink: "search", Skips: "one transaction at " + position}}},
			{Name: "start-over", Summary: "Resume at the end of the binlog, and take a snapshot.", Command: command + "start-over",
				Effects: []admin.Effect{{Sink: "search", Repeats: "every row of " + markup, Deletes: "keys that the source no longer has"}}},
		},
	}
}

func fenced(sink string) admin.Stop {
	return admin.Stop{
		ID: "fenced", Destination: "shop", Sink: sink, Code: "SINK_FENCED", Error: "[SINK_FENCED] another producer has taken over",
		Choices: []admin.Choice{{Name: "retry", Summary: "Fence the other producer.", Command: "binlogmq recover --choice retry --yes"}},
	}
}

func TestDashboardWithAFakeEngine(t *testing.T) {
	b := newBrowser(t)
	for name, test := range map[string]func(*testing.T, *browser){
		"apply a choice":           applyChoice,
		"changed stop":             refuseChangedStop,
		"read-only":                showChoicesReadOnly,
		"safe retry":               retrySafely,
		"unsafe retry":             confirmUnsafeRetry,
		"resume with unsafe retry": confirmResume,
		"no retry":                 refuseRetry,
		"badge":                    showBadge,
		"snapshots":                showSnapshots,
		"repairs":                  foldRepairs,
		"drift":                    showDrift,
		"table states":             showTableStates,
		"stopped mirror":           showStoppedMirror,
		"search tables":            searchTables,
		"fallback":                 showFallback,
		"blocked sinks":            showBlockedSinks,
		"changing buttons":         ignoreChangedButtons,
		"rule warnings":            showRuleWarnings,
	} {
		t.Run(name, func(t *testing.T) {
			test(t, b)
			b.await("!document.querySelector('#injected') && !/NaN|undefined|\\[object/.test(document.body.outerHTML)")
		})
	}
	if len(b.failures) > 0 {
		t.Errorf("the browser reported %s", b.failures)
	}
}

func showRuleWarnings(t *testing.T, b *browser) {
	e := newFakeEngine()
	e.destination.RuleWarnings = []admin.RuleWarning{{Reason: admin.RuleUnmatched, Text: markup + " matches no captured table; fix: correct the pattern"}}
	e.show(t, b, admin.Access{})
	b.see(".problem.warn", markup+" matches no captured table")
	e.update(func() { e.destination.RuleWarnings = nil })
	b.await("!document.querySelector('.problem.warn')")
}

// decline cancels the confirmation, and waits until its request has ended.
func decline(b *browser) {
	b.t.Helper()
	b.click("#confirm [data-action=close]")
	b.await("!document.querySelector('dialog[open], [aria-busy]')")
}

func applyChoice(t *testing.T, b *browser) {
	e := newFakeEngine(oversized("a", "binlog.000007:4120"))
	e.show(t, b, admin.Access{})
	b.see(badge, "1 sink stopped")
	b.click(".incident summary")
	b.await("[...document.querySelectorAll('.incident .choice header b')].map(e => e.textContent).join() === 'skip,start-over'")
	b.see(".recommended button", "Apply retry")
	b.see(".incident .effects", "search repeats every row of "+markup)
	b.see(".incident .effects", "search deletes keys")
	b.see(".incident .command", "--choice start-over")
	b.await(oneIncident)
	b.screenshot("choices")
	b.emulate(390, "light")
	b.await("innerWidth === 390 && " + fitsTheView)
	b.screenshot("choices-phone")

	b.click("[data-choice=skip]")
	b.see("#confirm", "search skips one transaction at binlog.000007:4120")
	b.screenshot("confirm-phone")
	b.emulate(1280, "light")
	decline(b)
	e.expect(t)

	b.click("[data-choice=skip]")
	b.click("#confirm-apply")
	b.see(badge, "Streaming")
	e.expect(t, "skip [a]")
	b.await("!document.querySelector('.incident')")
	b.await("/Recovered.*Applied choice \"skip\".*Stopped/s.test(document.querySelector('#events').innerText)")
}

func refuseChangedStop(t *testing.T, b *browser) {
	e := newFakeEngine(oversized("a", "binlog.000007:4120"))
	e.show(t, b, admin.Access{})
	b.click(".incident summary")
	b.click("[data-choice=skip]")
	e.update(func() { e.stops[0] = oversized("b", "binlog.000009:77") })
	b.see(".incident", "binlog.000009:77")
	b.see("#confirm", "binlog.000007:4120") // the question does not change while it is open
	b.click("#confirm-apply")
	b.see("#toast", "review the current choices")
	e.expect(t)

	b.use(".incident:has([data-stop=b]) details", "e.open = true")
	b.click("[data-stop=b][data-choice=skip]")
	b.click("#confirm-apply")
	b.see(badge, "Streaming")
	e.expect(t, "skip [b]")
}

func showFallback(t *testing.T, b *browser) {
	stop := oversized("a", "binlog.000007:4120")
	stop.Recommended.Choice = "skip"
	stop.Error = errcode.Advice{Action: "skip it", Command: stop.Choices[1].Command, Fallback: true}.Apply("unreadable; fix: change the server")
	newFakeEngine(stop).show(t, b, admin.Access{})
	b.see(".fix", "Change the server. Otherwise, skip it")
	b.see(".fallback button", "Otherwise, apply skip")
	b.see(".fallback .effects", "search skips one transaction")
}

func showChoicesReadOnly(t *testing.T, b *browser) {
	newFakeEngine(oversized("a", "binlog.000007:4120")).show(t, b, admin.Access{ReadOnly: true})
	b.click(".incident summary")
	b.see(".incident .command", "--choice skip")
	b.await("!document.querySelector('.incident button, .destination button:enabled')")
}

func retrySafely(t *testing.T, b *browser) {
	e := newFakeEngine(oversized("a", "binlog.000007:4120"), fenced("archive"))
	e.show(t, b, admin.Access{})
	b.see(badge, "2 sinks stopped")
	b.click("[data-sink=search][data-action=retry]")
	b.see(badge, "1 sink stopped")
	e.expect(t, "retry [a]")
}

func confirmUnsafeRetry(t *testing.T, b *browser) {
	for _, sink := range []string{"search", ""} {
		e := newFakeEngine(fenced(sink))
		e.show(t, b, admin.Access{})
		b.click("[data-action=retry]")
		b.see("#confirm", "Fence the other producer")
		decline(b)
		e.expect(t)

		b.click("[data-action=retry]")
		b.click("#confirm-apply")
		b.see(badge, "Streaming")
		e.expect(t, "retry [fenced]")
	}
}

func confirmResume(t *testing.T, b *browser) {
	e := newFakeEngine(fenced("search"))
	e.destination.Sinks[1].State, e.destination.Sinks[1].PausedSince = admin.Paused, time.Now()
	e.show(t, b, admin.Access{})
	b.click("header [data-action=resume]")
	decline(b)
	e.expect(t)

	b.click("header [data-action=resume]")
	b.click("#confirm-apply")
	b.await("!document.querySelector('[data-action=resume]')")
	e.expect(t, "retry [fenced]", "resume")
}

func refuseRetry(t *testing.T, b *browser) {
	stop := oversized("a", "binlog.000007:4120")
	stop.Choices = stop.Choices[1:]
	e := newFakeEngine(stop)
	e.show(t, b, admin.Access{})
	b.click("[data-action=retry]")
	b.see("#toast", "A retry cannot end this stop")

	e = newFakeEngine(fenced("search"))
	e.listErr = errors.New("the state store is unreachable")
	e.show(t, b, admin.Access{})
	b.see(".incident", "Cannot list the recovery choices")
	b.see(".incident", "Another producer has taken over")
	b.click("[data-action=retry]")
	b.see("#toast", "the state store is unreachable")
	e.expect(t)
}

func showBadge(t *testing.T, b *browser) {
	for want, change := range map[string]func(*admin.Destination){
		"1 sink retrying":  func(d *admin.Destination) { d.Sinks[0].State, d.Sinks[0].Error = "retrying", "no broker" },
		"Binlog purged":    func(d *admin.Destination) { d.Retention = &admin.Retention{NeededBy: "archive", Purged: true} },
		"Snapshot failing": func(d *admin.Destination) { d.Snapshot.Error = "no privilege" },
	} {
		e := newFakeEngine()
		change(&e.destination)
		e.show(t, b, admin.Access{})
		b.see(badge+".bad", want)
		b.see("#process", "Needs attention")
		b.await(oneIncident)
	}
}

func showSnapshots(t *testing.T, b *browser) {
	e := newFakeEngine()
	e.destination.Snapshot = &admin.Snapshot{
		State: "reading", Tables: 2, Rows: 925, EstimatedRows: 2400,
		Queue: []admin.SnapshotOrder{{ID: "s1", Sinks: []string{"search"}, Reason: "on_lost_position"}, {ID: "s2", Reason: "ordered", Tables: []string{markup}}},
		TableProgress: []admin.SnapshotTable{
			{Table: longTable, State: "reading", Rows: 925, EstimatedRows: 1500}, {Table: "shop.order_items", State: "pending"},
		},
	}
	e.show(t, b, admin.Access{})
	b.see(".snapshot > .request", "For searchReason lost position")
	b.see(".queue .request", "For all sinks and clientsReason requestedTables "+markup)
	b.see("#events", "Snapshot s1 queued for search, after a lost position")
	b.screenshot("snapshots")
	b.emulate(390, "dark")
	defer b.emulate(1280, "light")
	b.await("innerWidth === 390 && " + fitsTheView)
	b.see(".snapshot-tables .name", longTable)
	b.await("[...document.querySelectorAll('.table-row .name')].every(e => e.scrollWidth <= e.clientWidth && e.clientWidth > 300)")
	b.screenshot("snapshots-phone")
}

func foldRepairs(t *testing.T, b *browser) {
	e := newFakeEngine()
	e.show(t, b, admin.Access{})
	b.see("#events", "Connected to")
	repairs := &admin.Snapshot{Queue: []admin.SnapshotOrder{{ID: "repair-next", Reason: "repair", Tables: []string{markup}}}}
	for i := range 30 {
		repairs.Ended = append(repairs.Ended, admin.SnapshotResult{ID: fmt.Sprint("repair-", i), Acknowledged: true, Repairs: []string{"shop.items", "shop.items", markup}[i%3]})
	}
	e.update(func() { e.destination.Snapshot = repairs })
	b.see("#events", "Repaired shop.items")
	b.see("#events", "Repairing "+markup)
	b.await("/11 times.*20 times.*Connected to/s.test(document.querySelector('#events').innerText) && document.querySelectorAll('#events li').length === 4")
	b.screenshot("repair-events")
}

func showDrift(t *testing.T, b *browser) {
	e, hourAgo := newFakeEngine(), time.Now().Add(-time.Hour)
	e.destination.Sinks[0].SinkNotes = &admin.SinkNotes{
		Drift: []admin.Drift{
			{Table: longTable, Cause: "cascade", Detail: markup, Since: hourAgo, Automatic: true, Fix: "binlogmq verify --repair"},
			{Table: "shop.old", Cause: "drop", Since: hourAgo, NeedsApproval: true, DeletesWaiting: 120, Fix: "binlogmq recover --choice delete"},
		},
		Checked: []admin.CheckedTable{{Table: "shop.orders", Equal: hourAgo, Rows: 3, Deletes: 1}, {Table: "shop.log", Problem: "the table has no key"},
			{Table: "shop.items", Equal: hourAgo, Problem: "500 extra"}},
	}
	e.destination.Snapshot = &admin.Snapshot{Queue: []admin.SnapshotOrder{{ID: "s1"}}, Tables: 1, Rows: 1}
	e.show(t, b, admin.Access{})
	b.see(badge, "Streaming")
	for _, text := range []string{
		"may differ from " + longTable, markup + "; an automatic repair is queued", "deletes waiting for approval: 120", "recover --choice delete",
		"shop.orders: equal, compared 1", "rows republished: 3, keys deleted: 1", "shop.log: never proven equal; the table has no key",
		"shop.items: last equal 1", "No changes published since the pipeline last started.",
	} {
		b.see("#overview", text)
	}
	b.await("!document.querySelector('#overview').innerText.includes('verify --repair')")
	b.await("document.querySelector('.snapshot header span').textContent === '0 of 1 table · 1 row'")
	b.emulate(390, "dark")
	defer b.emulate(1280, "light")
	b.await("innerWidth === 390 && " + fitsTheView)
	b.screenshot("drift-phone")
}
