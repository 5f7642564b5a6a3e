//go:build integration

package release

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestExplicitLinesKeepState adds the lines that say what 0.9 implied, "*.*", hash_format: plain and
// the former defaults, with the upgrade.
func TestExplicitLinesKeepState(t *testing.T) {
	t.Parallel()
	old := checkout(t, release09)
	db := testenv.NewMySQL(t, "mysql") // private, because all its databases are captured
	for name, tables := range map[string][2]string{
		"no tables":  {"", `tables: ["*.*"]`},
		"exclusions": {`tables: ["!*.tmp_*"]`, `tables: ["*.*", "!*.tmp_*"]`},
		"versioned":  {`tables: ["*.*"]`, `tables: ["*.*"]` + "\n    system_versioned: live"},
		"unedited":   {`tables: ["*.*"]`, `tables: ["*.*"]`},
	} {
		t.Run(name+" in a cluster", func(t *testing.T) { takeOverWithLines(t, db, old, tables[0], tables[1]) })
	}
	t.Run("after a crash", func(t *testing.T) { resumeWithLines(t, db, old) })
}

var (
	epochHeader   = regexp.MustCompile(`"epoch":"[^"]+"`)
	restartAction = regexp.MustCompile(`restart (sink|destination)`)
	numbering     = regexp.MustCompile(`"numbering": \{[^}]*"capture"[^}]*\}`)
)

func takeOverWithLines(t *testing.T, db *testenv.Server, old release, oldTables, newTables string) {
	schema, state, dir := db.Database(), db.Database(), t.TempDir()
	db.Exec("CREATE TABLE " + schema + ".t (id INT PRIMARY KEY, v TEXT)")
	start := func(node, binary, tables, format, sinkKeys string) *process.Child {
		path, address := filepath.Join(dir, node+".yaml"), process.FreeAddress(t)
		var modes, partialRows string
		if binary != old.binary {
			modes = ", bigint.unsigned.handling.mode: long, event.converting.failure.handling.mode: warn"
			partialRows = ", allow_partial_rows: true"
		}
		text := fmt.Sprintf(`
admin: { listen: %[1]q, advertise: %[1]q, token: %s }
meta: { mysql: { address: %[3]q, user: %s, password: %q, database: %s, node: %s, rebalance_delay: 1h } }
destinations:
  - name: %[8]s
    source: { address: %[3]q, user: %[9]s, password: %s }
    %s
    sinks:
      - { name: out, file: { path: %q }, codec: flat, headers: [seq, epoch], topic: all, columns: [{ table: %[8]s.t, hash: [v]%[13]s }]%[16]s }
      - { name: rows, file: { path: %[12]s.rows }, codec: debezium, debezium: { unwrap: {}%[14]s }%[15]s }
`, address, process.Token, db.Addr, db.User, db.Password, state, node, schema, db.ReplUser, db.ReplPassword, tables, filepath.Join(dir, node), format, modes, partialRows, sinkKeys)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return process.StartFile(t, path, address, process.Options{Binary: binary})
	}
	conn := db.Connect(state)
	digests := func() string {
		r, err := conn.Execute("SELECT GROUP_CONCAT(SHA1(data), IF(data LIKE '%shared%', ' shared', '') ORDER BY name) FROM _binlogmq_state WHERE name IN ('generation', 'settings')")
		if err != nil {
			t.Fatal(err)
		}
		return string(r.Values[0][0].AsString())
	}
	// publish returns a row's epoch, and requires the plain hash.
	publish := func(p *process.Child, node string, id int) string {
		p.Await("streaming", patience, func(r *admin.Report) bool { return r.Ready() && r.Destinations[0].Connected })
		db.Exec(fmt.Sprintf("INSERT INTO %s.t VALUES (%d, 'text')", schema, id))
		p.CatchUp(db, patience)
		line, _ := os.ReadFile(filepath.Join(dir, node))
		if !strings.Contains(string(line), fmt.Sprintf("%x", sha256.Sum256([]byte("text")))) || !epochHeader.Match(line) {
			t.Fatalf("%s published %s", node, line)
		}
		return epochHeader.FindString(string(line))
	}

	a := start("a", old.binary, oldTables, "", "")
	epoch := publish(a, "a", 1)
	process.Eventually(t, "the shared settings", patience, func() bool { return strings.Contains(digests(), "shared") })
	before := digests()
	owner, _ := a.Report()
	b := start("b", "", newTables, ", hash_format: plain", ", unique_keys: false, key_offsets: false, avro: { types: declared }")
	b.Await("the owner's digest", patience, func(r *admin.Report) bool {
		return r.Destinations[0].OutputDigest == owner.Destinations[0].OutputDigest && r.Destinations[0].Warning == ""
	})
	process.Retry(t, patience, func() error { // until the nodes see each other
		r := process.Command(t, "reload", "--dry-run", "-c", b.ConfigFile()).Result()
		if r.Code != 0 || restartAction.MatchString(r.Stdout) {
			return fmt.Errorf("%+v", r)
		}
		return nil
	})
	a.Stop()
	if got := publish(b, "b", 2); got != epoch {
		t.Errorf("%s became %s", epoch, got)
	}
	b.Stop()
	if after := digests(); after != before {
		t.Errorf("the cluster's digests changed from %s to %s", before, after)
	}
}

func resumeWithLines(t *testing.T, db *testenv.Server, old release) {
	w, current := newWorkspace(t, db), process.Binary(t)
	w.sql("CREATE TABLE t (id INT PRIMARY KEY, v TEXT)", "INSERT INTO t VALUES (1, 'text')")
	configure := func(tables, format string) {
		w.configure(tables + `
    sinks:
      - { name: k, kafka: { brokers: [$KAFKA] }, tables: [$DB.*], mirror: true, codec: flat, headers: [seq, epoch], columns: [{ table: $DB.t, hash: [v]` + format + ` }] }`)
	}
	stored := func(binary string) string {
		return numbering.FindString(w.mustRun(binary, "cursor export"))
	}
	configure("", "")
	p := w.start(old.binary)
	w.awaitSnapshot(p)
	w.awaitProof(p, "t")
	w.sql("INSERT INTO t VALUES (2, 'text')")
	w.catchUp(p)
	p.Kill()
	w.saveFixture(old)
	before := stored(old.binary)

	configure("\n    tables: [\"*.*\"]", ", hash_format: plain")
	w.mustRun(current, "check")
	p = w.start(current)
	w.sql("INSERT INTO t VALUES (3, 'text')")
	w.catchUp(p)
	w.mustRun(current, "verify")
	p.Stop()
	if after := stored(current); after != before || after == "" {
		t.Errorf("the numbering changed from %s to %s", before, after)
	}
	messages := w.topic("$DB.t")
	if len(messages) != 3 || messages[0].Headers["epoch"] != messages[2].Headers["epoch"] {
		t.Errorf("want three messages of one epoch, got %+v", messages)
	}
}
