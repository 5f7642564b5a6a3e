//go:build integration

package release

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestUpgradeWithAPausedSink kills a release whose paused sink has not published a saved snapshot chunk. The
// table's row then changes without being logged, so only that chunk has its value.
func TestUpgradeWithAPausedSink(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release02, func(t *testing.T, r release) {
		for _, store := range []string{"file", "mysql"} {
			t.Run(store, func(t *testing.T) { resumePausedSink(t, r, store) })
		}
	})
}

func resumePausedSink(t *testing.T, r release, store string) {
	db := testenv.MySQL(t, "mysql")
	w, current := newWorkspace(t, db), process.Binary(t)
	w.sql("CREATE TABLE t (id INT PRIMARY KEY, p INT, secret INT)")
	w.configureOneSink("tables: [$DB.*]", "columns: [{ table: $DB.t, exclude: [secret] }]")
	database := db.Database()
	if store == "mysql" {
		w.edit("file: { directory: $DIR/data }", fmt.Sprintf("mysql: { address: %q, user: %s, password: %q, database: %s, node: a, lease_timeout: 5s }", db.Addr, db.User, db.Password, database))
		if r.since(t, release07) { // its nodes then compare all settings
			w.edit("admin: {", w.expand(`admin: { advertise: "$ADMIN",`))
		}
	}
	p := w.start(r.binary)
	w.sql("INSERT INTO t VALUES (1, 1, 1)")
	w.catchUp(p)
	w.mustRun(r.binary, "pause --sink k")
	w.mustRun(r.binary, "snapshot start")
	p.Await("a saved chunk", patience, func(r *admin.Report) bool {
		progress := r.Destinations[0].Snapshot
		return progress != nil && progress.Chunks > 0
	})
	p.Kill()
	if store == "mysql" {
		files := rowsAsFiles(t, db, database)
		files["config.yaml"] = w.read("config.yaml")
		saveFixture(t, r, fixtureName(t, r), files)
	} else {
		w.write("export.json", w.mustRun(r.binary, "cursor export"))
		w.saveFixture(r)
	}

	w.sql("SET sql_log_bin = 0", "UPDATE t SET p = 2")
	p = process.StartFile(t, w.dir+"/config.yaml", w.admin, process.Options{Binary: current, Env: []string{"MYSQL_PWD=" + w.password}})
	p.Await("the saved pause", patience, func(r *admin.Report) bool {
		d := r.Destinations[0]
		return r.Ready() && d.Owner && d.Sinks[0].State == admin.Paused
	})
	w.mustRun(current, "resume")
	p.Await("the chunk", patience, func(*admin.Report) bool { return len(w.topic("$DB.t")) >= 2 })
	p.Stop()
	w.requireMessages(2, "t")
	if got := w.compacted("t")[`{"id":"1"}`]; got != "1" {
		t.Errorf("the snapshot row has p = %s, so it was read again", got)
	}
}

// rowsAsFiles returns the state in MySQL by its paths in a fixture. The stores share their envelopes.
func rowsAsFiles(t *testing.T, db *testenv.Server, database string) map[string]string {
	files := map[string]string{}
	for _, row := range db.Query("SELECT kind, destination, name, data FROM " + database + "._binlogmq_state ORDER BY part") {
		path := fmt.Sprintf("data/%s@%s.%s.json", row[1], row[2], row[0])
		if row[0] == "node" {
			path = "notes.json"
		}
		files[path] += row[3]
	}
	for path, data := range files {
		reader, err := gzip.NewReader(strings.NewReader(data))
		if err != nil {
			continue // only large values are compressed
		}
		var plain bytes.Buffer
		if _, err := io.Copy(&plain, reader); err != nil {
			t.Fatal(err)
		}
		files[path] = plain.String()
	}
	return files
}
