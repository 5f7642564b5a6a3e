//go:build integration

package release

import (
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestSafeguardsWaitForTheReplay expects the wrong messages that 0.9 sent after its cursor to be
// repeated (I5), and the next ones to stop their sinks.
func TestSafeguardsWaitForTheReplay(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	old, current := checkout(t, release09), process.Binary(t)
	w := newWorkspace(t, testenv.MySQL(t, "mysql"))
	w.sql("SET sql_mode = ''", "CREATE TABLE numbers (id BIGINT UNSIGNED PRIMARY KEY)", "CREATE TABLE dates (d DATE PRIMARY KEY)",
		"CREATE TABLE partial (id INT PRIMARY KEY, a INT, b INT)")
	configure := func(numbers, dates, partial string) {
		w.configure(`
    tables: [$DB.*]
    sinks:
      - { name: numbers, kafka: { brokers: [$KAFKA] }, tables: [$DB.numbers], codec: debezium, topic: $DB.numbers, debezium: {` + numbers + `} }
      - { name: dates, kafka: { brokers: [$KAFKA] }, tables: [$DB.dates], codec: debezium, topic: $DB.dates, debezium: {` + dates + `} }
      - { name: partial, kafka: { brokers: [$KAFKA] }, tables: [$DB.partial], codec: flat, ` + partial + ` }`)
		w.edit("meta: {", "meta: { save_interval: 1h,")
	}
	write := func(n string) {
		w.sql("SET binlog_row_image = MINIMAL", "INSERT INTO numbers VALUES (~"+n+")", "INSERT INTO dates VALUES ('2024-0"+n+"-00')",
			"INSERT INTO partial (id) VALUES ("+n+")")
	}
	tables := []string{"numbers", "dates", "partial"}
	configure("", "", "")
	p := w.start(old.binary)
	write("1")
	w.catchUp(p)
	write("2") // no new topic saves the cursor
	w.catchUp(p)
	p.Kill()
	w.saveFixture(old)
	epochs := w.epochs(old.binary)

	p = w.start(current)
	w.catchUp(p)
	w.requireMessages(2, tables...)
	write("3")
	process.Eventually(t, "three stops", patience, func() bool { return strings.Count(p.Log(), "sink stopped") >= len(tables) })
	p.Kill()
	w.requireStop(current, "SINK_ROW_IMAGE_INCOMPLETE")
	w.requireMessages(2, tables...)

	configure("bigint.unsigned.handling.mode: long", "event.converting.failure.handling.mode: warn", "allow_partial_rows: true")
	w.mustRun(current, "run --once")
	w.requireMessages(3, tables...)
	if now := w.epochs(current); !slices.Equal(now, epochs) {
		t.Errorf("the epochs changed from %d to %d", epochs, now)
	}
}
