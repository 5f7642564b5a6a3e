//go:build integration

package operations

import (
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

// withoutURLDatabase lists the databases in tables, so that the destination is called mysql.
func (f shortFile) withoutURLDatabase(databases ...string) string {
	tables := fmt.Sprintf("\n    tables: [%s.*]\n", strings.Join(databases, ".*, "))
	return strings.Replace(f.text(), "/"+f.database+"\n", tables, 1)
}

// I3: nothing is dropped silently.
func TestSecondDatabaseKeepsTheCursor(t *testing.T) {
	t.Parallel()
	f, second := newShortFile(t), newShortFile(t)
	f.write("config.yaml", f.text())
	f.expect(0, `"id":2`, "run", "--once")
	f.insert("(3, 'sent')")

	text := f.withoutURLDatabase(f.database, second.database) + "        tables: [" + f.database + ".*]\n"
	f.write("config.yaml", text)
	line := "name: " + f.database
	holds(t, "the stop", f.expect(1, "STATE_PREDECESSOR", "run", "--once"), line)

	f.write("config.yaml", strings.Replace(text, "- source:", "- "+line+"\n    source:", 1))
	lacks(t, "the output", f.expect(0, `"id":3`, "run", "--once"), `"id":2`)
}

func TestUnrelatedPipelineIsGivenAName(t *testing.T) {
	t.Parallel()
	first, second := newShortFile(t), newShortFile(t)
	kafka := fmt.Sprintf("kafka: {brokers: %q}\n        mirror: false", testenv.Kafka(t).Bootstrap[0])
	file := func(f shortFile) string {
		return "deployment: " + first.database + "\n" + strings.Replace(f.withoutURLDatabase(f.database), `file: {path: "-"}`, kafka, 1)
	}
	first.write("config.yaml", file(first))
	first.expect(0, "", "run", "--once")

	second.write("config.yaml", file(second))
	line := "name: " + second.database
	out := second.expect(1, "SINK_NAME_TAKEN", "run", "--once")
	holds(t, "the stop", out, line)
	lacks(t, "the stop", out, "SINK_STATE_LOST", "--choice snapshot")

	second.write("config.yaml", strings.Replace(file(second), "- source:", "- "+line+"\n    source:", 1))
	lacks(t, "the log", second.expect(0, "", "run", "--once"), "another pipeline")
}
