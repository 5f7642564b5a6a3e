//go:build integration

package dashboard

import (
	"fmt"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
)

func showTableStates(t *testing.T, b *browser) {
	const command = "binlogmq recover -c /etc/binlogmq.yaml --destination shop --sink search --tables "
	e, hourAgo := newFakeEngine(), time.Now().Add(-time.Hour)
	e.destination.Sinks[0].SinkNotes = &admin.SinkNotes{
		Drift:     []admin.Drift{{Table: longTable, Cause: "cascade", Since: hourAgo}},
		Checked:   []admin.CheckedTable{{Table: "shop.orders", Equal: hourAgo}},
		Comparing: &admin.Comparison{Tables: []string{longTable}, Step: "reading table " + longTable, Unit: "rows", Done: 200, Total: 900, SecondsLeft: 30},
		Indexing:  &admin.Comparison{Step: "indexing topic " + markup, Unit: "messages", Done: 300},
		Tables: []admin.TableState{
			{Table: "shop.orders", State: admin.TableEqual, Since: hourAgo},
			{Table: "shop.prices", State: admin.TableEqual, AbsentRows: 1700},
			{Table: "shop.new", State: admin.TableUnchecked},
			{Table: longTable, State: admin.TableRepairing, Since: hourAgo, Reason: markup},
			{Table: "shop.log", Topic: "shop.log", State: admin.TableCannotConverge, Reason: "the table has no key", Fix: "add a primary key"},
			{Table: "shop.old?", State: admin.TableNeedsApproval, Reason: "the table was dropped", DeletesWaiting: 120,
				Choice: "delete", Pattern: `shop.old\?`, Fix: command + `'shop.old\?' --choice delete`},
			{Table: "shop.users", State: admin.TableNeedsApproval, OtherKeys: 9, AdoptableKeys: 7, Counted: time.Unix(5, 1),
				Choice: "adopt", Pattern: "shop.users", Fix: command + "shop.users --choice adopt"},
		},
	}
	e.show(t, b, admin.Access{})
	b.see("#process", "3 tables need attention")
	for _, text := range []string{"2 equal", "1 unchecked", "1 repairing", "1 cannot converge", "2 need approval", "200 of about 900 rows", "left in this step", "300 messages"} {
		b.see(".table-states", text)
	}
	b.see(".incident", "add a primary key")
	b.await(oneIncident + " && !document.querySelector('.problem')")
	b.screenshot("tables")

	b.click("[data-choice=adopt]")
	b.see("#confirm", "Deletes 7 of 9 keys")
	decline(b)
	e.expect(t)
	for choice, want := range map[string]string{"adopt": "adopt [shop.users] 00:00:05.000000001", "delete": `delete [shop.old\?] 00:00:00`} {
		b.click("[data-choice=" + choice + "]")
		b.click("#confirm-apply")
		b.await("!document.querySelector('dialog[open], [aria-busy]')")
		e.expect(t, want)
	}

	b.emulate(390, "dark")
	defer b.emulate(1280, "light")
	b.await("innerWidth === 390 && " + fitsTheView)
	b.screenshot("tables-phone")
}

func showStoppedMirror(t *testing.T, b *browser) {
	e := newFakeEngine()
	equal := admin.TableState{Table: "shop.orders", State: admin.TableEqual}
	keyless := admin.TableState{Table: "shop.log", State: admin.TableCannotConverge, Reason: drift.NoKeyProblem, Fix: "add a primary key"}
	e.destination.Sinks[0].State = "stopped"
	e.destination.Sinks[0].SinkNotes = &admin.SinkNotes{Tables: []admin.TableState{equal, keyless}}
	e.tables = []admin.Table{{Destination: "shop", Sink: "search", TableState: equal}}
	e.show(t, b, admin.Access{})
	b.see(".table-states .neutral", "1 last equal")
	b.see("#tables .mirror .neutral", "last equal")
	b.see(".incident.waiting", "Tables not compared")
}

func searchTables(t *testing.T, b *browser) {
	e := newFakeEngine()
	for i := range 50_000 {
		table := admin.Table{Rows: int64(i)}
		table.Destination, table.Sink, table.State = "shop", "search", admin.TableEqual
		table.Table, table.Topic = fmt.Sprintf("tenant_%05d.orders", i), fmt.Sprintf("cdc.tenant_%05d.orders", i)
		e.tables = append(e.tables, table)
	}
	busy := &e.tables[7]
	busy.Table, busy.Topic, busy.State, busy.Reason, busy.RowsPerSecond = markup, markup, admin.TableRepairing, markup, 1200
	enter := func(field, value string) {
		b.use("#tables [name="+field+"]", fmt.Sprintf("e.value = %q, e.dispatchEvent(new Event('input', {bubbles: true}))", value))
	}
	e.show(t, b, admin.Access{})
	b.see("#tables tbody tr:first-child", markup+"1.2K")
	b.click("#tables [data-offset='20']")
	b.see("#tables footer", "21–40 of 50,000")
	enter("search", "TENANT_4999")
	b.see("#tables footer", "1–10 of 10")
	enter("state", admin.TableRepairing)
	b.see("#tables", "No table matches")
	enter("search", markup)
	b.click("#tables summary")
	b.see("#tables details p", markup)
	b.await("performance.getEntriesByType('resource').every(r => r.decodedBodySize < 32768)")
}
