//go:build integration

package operations

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// chunkRun has one row, in which the text of each column is "value-of-" and the column's name.
type chunkRun struct {
	*setup
	t     *testing.T
	db    *testenv.Server
	table string
}

func newChunkRun(t *testing.T) *chunkRun {
	t.Parallel()
	db := testenv.MySQL(t, "mysql")
	c := &chunkRun{setup: newSetup(t, db), t: t, db: db}
	schema := db.Database()
	c.table, c.tables = schema+".t", schema+".*"
	db.Exec("CREATE TABLE " + c.table + " (id INT PRIMARY KEY, ssn VARCHAR(300) NOT NULL, pin INT NOT NULL, name TEXT, missing INT," +
		" tenant CHAR(20), region VARCHAR(20), code VARCHAR(20), note BLOB)")
	db.Exec("INSERT INTO " + c.table + " VALUES (1, 'value-of-ssn', 7, 'value-of-name', NULL, 'value-of-tenant', 'value-of-region', 'value-of-code', 'value-of-note')")
	return c
}

// rules configures the file sink. $T stands for the table.
func (c *chunkRun) rules(lines ...string) {
	lines = append([]string{fmt.Sprintf("file: { path: %q, sync: false }", c.lines)}, lines...)
	c.sink = strings.ReplaceAll(strings.Join(lines, "\n        "), "$T", c.table)
}

// otherSink returns one more entry of sinks.
func (c *chunkRun) otherSink(name, keys string) string {
	return fmt.Sprintf("\n      - {name: %s, file: {path: %q}, %s}", name, filepath.Join(c.t.TempDir(), name), keys)
}

// startPaused runs the program with a sink that leaves the chunks in the state.
func (c *chunkRun) startPaused() *process.Child {
	p := process.Start(c.t, c.text())
	p.Await("the reader", patience, func(r *admin.Report) bool { return r.Ready() && r.Destinations[0].Connected })
	control(c.t, p, "pause", "--sink", "out")
	return p
}

var savedValue = regexp.MustCompile(`value-of-(ssn|name|tenant|region|code|note)`)

// expectSaved requests a snapshot, and requires that its chunk has the text of exactly these columns.
func (c *chunkRun) expectSaved(p *process.Child, columns string, flags ...string) {
	c.t.Helper()
	control(c.t, p, append([]string{"snapshot", "start"}, flags...)...)
	p.Await("a saved chunk", patience, func(r *admin.Report) bool {
		s := r.Destinations[0].Snapshot
		return s != nil && s.Chunks > 0
	})
	var got []string
	paths, _ := filepath.Glob(filepath.Join(c.meta, "*.json"))
	for _, path := range paths {
		data, _ := os.ReadFile(path)
		for _, m := range savedValue.FindAllSubmatch(data, -1) {
			got = append(got, string(m[1]))
		}
	}
	if !slices.Equal(got, strings.Fields(columns)) {
		c.t.Fatalf("the state has the values of %v, want %s", got, columns)
	}
}

// published resumes the sink, and returns the row's message.
func (c *chunkRun) published(p *process.Child) row {
	c.t.Helper()
	control(c.t, p, "resume", "--sink", "out")
	p.Await("the row", patience, func(*admin.Report) bool { return len(c.rows(c.t, "t")) > 0 })
	return c.rows(c.t, "t")[0]
}

func TestChunkKeepsWhatARecipientNeeds(t *testing.T) {
	c := newChunkRun(t)
	c.rules("codec: flat", "columns: [{table: $T, include: [id, name, missing], clear_key: true}]", "key_columns: [{table: $T, columns: [code]}]",
		`filters: [{table: $T, where: "tenant != ''"}]`)
	c.sink += c.otherSink("notes", "columns: [{table: "+c.table+", include: [id, note]}]") + c.otherSink("unrelated", "tables: ['"+c.table+"_other']")
	p := c.startPaused()
	c.expectSaved(p, "name tenant code note")
	if m := c.published(p); m.Key != `{"code":"value-of-code"}` || string(m.Value) != `{"id":1,"name":"value-of-name","missing":null}` {
		t.Errorf("got %s, %s", m.Key, m.Value)
	}
}

func TestChunkForCanalClients(t *testing.T) {
	for name, test := range map[string]struct {
		flags []string
		saved string
	}{
		"all subscribers": {nil, "ssn name tenant region code note"},
		"only the sink":   {[]string{"--sinks", "out"}, "name"},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "all subscribers" {
				testenv.FullOnly(t)
			}
			c := newChunkRun(t)
			c.top = fmt.Sprintf("canal: {listen: %q}", process.FreeAddress(t))
			c.rules("columns: [{table: $T, include: [id, name]}]")
			c.expectSaved(c.startPaused(), test.saved, test.flags...)
		})
	}
}

func TestChunkFollowsInheritedRules(t *testing.T) {
	c := newChunkRun(t)
	c.rules("columns: [{table: $T, include: [id, name]}]")
	p := c.startPaused()
	c.db.Exec("RENAME TABLE " + c.table + " TO " + c.table + "_renamed")
	c.expectSaved(p, "name")
}

// A format with schemas can express neither a missing value nor NULL in these columns.
func TestChunkStaysWithoutColumns(t *testing.T) {
	testenv.FullOnly(t)
	c := newChunkRun(t)
	c.rules("codec: debezium", "columns: [{table: $T, exclude: [ssn, pin]}]")
	p := c.startPaused()
	c.expectSaved(p, "name tenant region code note")
	p.Kill()

	c.rules("codec: debezium", `filters: [{table: $T, where: "pin > 0"}]`)
	p = process.Start(t, "on_failure: wait\n"+c.text())
	p.AwaitReady()
	control(t, p, "resume", "--sink", "out")
	awaitUnhealthy(t, p, patience, "SINK_ROW_IMAGE_INCOMPLETE", "saved without column", "pin", "restore those rules")

	c.rules("codec: debezium")
	p.WriteConfig("on_failure: wait\n" + c.text())
	control(t, p, "reload")
	if value := string(c.published(p).Value); !strings.Contains(value, `"after":{"id":1,"name":"value-of-name",`) || strings.Contains(value, `"ssn"`) {
		t.Errorf("got %s", value)
	}
}

// I5: a replay partitions a row as the saved settings do, even if the chunk is newer.
func TestChunkServesAReplay(t *testing.T) {
	c := newChunkRun(t)
	read := c.useBroker(t, "sequenced", c.table)
	c.sink += "\n        codec: flat\n        columns: [{table: " + c.table + ", include: [id, name]}]"
	other := c.otherSink("reading", "tables: ['"+c.table+"_other']") // a paused sink starts no reader
	current := c.text() + other
	c.sink += "\n        partitioning: [{table: " + c.table + ", by: columns, columns: [region]}]"
	p := process.Start(t, c.text()+other)
	p.AwaitReady()
	c.db.Exec("UPDATE " + c.table + " SET pin = 8")
	p.CatchUp(c.db, patience)
	p.Kill()

	process.Command(t, "pause", "--sink", "out", "-c", writeFile(t, current)).Expect(0)
	p = process.Start(t, current)
	p.AwaitReady()
	c.expectSaved(p, "name region")
	control(t, p, "resume", "--sink", "out")
	p.Await("the chunk's acknowledgment", patience, func(r *admin.Report) bool { return r.Healthy() && r.Destinations[0].Snapshot.Chunks == 0 })
	p.Stop()
	var values []string
	read(func(m workload.Message) { values = append(values, string(m.Value)) })
	if want := slices.Repeat([]string{`{"id":1,"name":"value-of-name"}`}, 2); !slices.Equal(values, want) {
		t.Errorf("got %v, want the update and the snapshot's row", values)
	}
}
