//go:build integration

package release

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestUpgradeOfTheShortFile kills 1.0 under writes, while it runs the file of its README. The current binary
// must resume with each line that the changelog offers, and publish each change once (I5).
func TestUpgradeOfTheShortFile(t *testing.T) {
	t.Parallel()
	for broker, flags := range map[string]string{"Kafka": toKafka, "Pulsar": toPulsar} {
		for _, line := range []string{"mirror: true", "mirror: false", "auto_repair: {every: 0}"} {
			t.Run(broker+"/"+strings.Split(line, ": {")[0], func(t *testing.T) { // braces in a path would break the file
				if flags == toPulsar {
					testenv.FullOnly(t)
				}
				t.Parallel()
				upgradeShortFile(t, initCase{flags: flags}, line)
			})
		}
	}
}

func upgradeShortFile(t *testing.T, c initCase, line string) {
	db, old, current := testenv.MySQL(t, "mysql"), checkout(t, release10), process.Binary(t)
	w := newWorkspace(t, db)
	w.sql("CREATE TABLE t (id INT PRIMARY KEY, p INT)", "CREATE TABLE people (id INT PRIMARY KEY, email VARCHAR(40))",
		"INSERT INTO people VALUES (1, 'a@example.com'), (2, 'b@example.com'), (3, 'c@example.com'), (4, 'd@example.com')")
	broker := "kafka: {brokers: $KAFKA}"
	if c.has(toPulsar) {
		pulsar := testenv.Pulsar(t)
		w.placeholders = append(w.placeholders, "$PULSAR_URL", pulsar.URL, "$PULSAR_ADMIN", pulsar.AdminURL)
		broker = `pulsar: {url: "$PULSAR_URL", admin_url: "$PULSAR_ADMIN"}`
	}
	// The first two lines keep the pipelines of this machine apart.
	w.write("config.yaml", `
meta: {file: {directory: $DIR/data}}
admin: {listen: "$ADMIN", token: $TOKEN}
destinations:
  - source: mysql://$USER:${MYSQL_PWD}@$HOST:$PORT/$DB
    start: snapshot
    sinks: [{`+broker+`, codec: maxwell}]
`)
	p := w.start(old.binary)
	w.awaitSnapshot(p)
	writer := startInserting(t, db, w.name+".t")
	awaitMoreRows := func() {
		goal := int(writer.rows.Load()) + 20
		process.Eventually(t, "new rows", patience, func() bool { return len(c.published(w, "t")) >= goal })
	}
	w.sql("DELETE FROM people WHERE id = 1")
	awaitMoreRows()
	w.sql("DELETE FROM people WHERE id = 2") // the cursor has not passed it, whether or not it is published
	p.Kill()

	w.edit("codec: maxwell", "codec: maxwell, "+line)
	p = w.start(current)
	awaitMoreRows()
	w.sql("DELETE FROM people WHERE id = 3")
	writer.stop()
	w.catchUp(p)
	w.mustRun(current, "status --require-healthy")
	p.Stop()
	w.mustRun(current, "run --once") // it does all that is due

	c.requireEachOnce(w, int(writer.rows.Load()))
	deleted := "bootstrap-insert delete"
	if line == "mirror: true" {
		deleted += " tombstone" // so compaction erases the row
	}
	want := []string{deleted, deleted, deleted, "bootstrap-insert"}
	if got := c.operationsByRow(w, "people", len(want)); !slices.Equal(got, want) {
		t.Errorf("the rows of people have the messages %q, want %q", got, want)
	}
	out := w.mustRun(current, "verify --tables $DB.people --key 1")
	if strings.Contains(out, "values remain in the last message") == (line == "mirror: true") {
		t.Errorf("verify --key says:\n%s", out)
	}
}

// operationsByRow lists Maxwell's messages for the rows with the IDs from 1.
func (c initCase) operationsByRow(w *workspace, table string, rows int) []string {
	operations := make([]string, rows)
	for _, m := range c.published(w, table) {
		value := struct{ Type string }{"tombstone"}
		if err := json.Unmarshal(m.Value, &value); err != nil && len(m.Value) > 0 {
			w.t.Fatalf("%s: %v", m.Value, err)
		}
		for i := range operations {
			if strings.Contains(string(m.Key), fmt.Sprintf(`"pk.id":%d}`, i+1)) {
				operations[i] = strings.TrimSpace(operations[i] + " " + value.Type)
			}
		}
	}
	return operations
}
