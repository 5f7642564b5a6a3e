//go:build integration

package operations

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
)

const createOutbox = "CREATE TABLE $DB.outbox (id INT PRIMARY KEY, aggregatetype VARCHAR(50), aggregateid VARCHAR(50), payload JSON)"

func TestCheckLocatesBadOutboxRules(t *testing.T) {
	t.Parallel()
	s := newRuledSink(t, "mysql")
	s.exec(createOutbox)
	for _, c := range []struct {
		code       int
		rule, want string
	}{
		{1, `key: aggregate_id`, `unknown column "aggregate_id"`},
		{1, `route_by: payload`, "a text or integer column"},
		{2, `route_regex: "("`, "RE2"},
		{2, `topic: x$2`, "refers to no group"},
		{2, `fields: [{column: id, name: seq}]`, "collides"},
	} {
		s.set("outbox: [{table: $DB.outbox, " + c.rule + "}]")
		s.expect(t, c.code, "check", "line 13: ", c.want)
	}
}

// The source has no GTIDs, and the sink stops in the middle of a transaction.
func TestOutboxStopsBeforeABadRow(t *testing.T) {
	t.Parallel()
	s := newRuledSink(t, "mysql")
	s.exec(createOutbox)
	s.set("outbox: [{table: $DB.outbox}]", "transactions: true", "heartbeat: {interval: 200ms}")
	s.expect(t, 0, "check", "outbox, topics outbox.event.$1")
	p := process.Start(t, s.text())
	s.awaitOutput(t, p, `"topic":"__debezium-heartbeat.`+s.name, "watermark_position")
	p.Stop()

	s.exec(`INSERT INTO $DB.outbox VALUES (1, 'Order', 'a', '[1]'), (2, NULL, 'b', '[2]'), (3, 'Order', 'c', '[3]')`)
	s.expect(t, 1, "run", "SINK_OUTBOX_ROW", "line 13: ", "on_bad_row")
	s.set("outbox: [{table: $DB.outbox, on_bad_row: divert}]", "transactions: true")
	s.expect(t, 0, "preview --tables *.outbox", "topic: outbox.event.Order\n  key:   a\n  value: [1]")
	p = process.Start(t, s.text())
	text := s.awaitOutput(t, p, `"status":"END","id":"file=`, `.outbox","event_count":3}`)
	p.Stop()
	for _, want := range []string{`Order","key":"a","value":[1]`, `"topic":"` + s.database + `.outbox"`, `Order","key":"c","value":[3]`} {
		if strings.Count(text, want) != 1 {
			t.Errorf("want one %s:\n%s", want, text)
		}
	}
}
