//go:build integration

package verify

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// checkSays runs check. Its output must have each part, and none of those that start with "!".
func (p *pipeline) checkSays(parts ...string) {
	p.t.Helper()
	p.expectText(p.command(0, "", "check").stdout, parts...)
}

func TestMirrorOfAnEmptyDatabase(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"))
	sink := p.kafka("k", "sequenced", "codec: flat, mirror: true")
	p.configure("snapshot", sink)
	p.checkSays("has no tables yet", "!GRANT SELECT", "!matches no")
	p.start("snapshot", sink)
	p.exec("CREATE TABLE t (id INT PRIMARY KEY)", "CREATE TABLE _t_new LIKE t", "INSERT INTO _t_new VALUES (1)", "INSERT INTO t VALUES (1)")
	p.catchUp(1)
	p.child.Await("only the row of t", patience, func(r *admin.Report) bool { return r.Healthy() && r.Destinations[0].Sinks[0].Rows == 1 })
	p.child.Stop()
	if log := p.child.Log(); !strings.Contains(log, p.expand("$DB._t_new")) {
		t.Errorf("the log does not name the copy:\n%s", log)
	}
	p.checkSays("migration tool's copy: $DB._t_new", "!matches no")
}

func TestMirrorAlongsideAnotherSink(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE a (id INT PRIMARY KEY)", "CREATE TABLE b LIKE a",
		"INSERT INTO a VALUES (1),(2),(3)", "INSERT INTO b VALUES (1),(2),(3),(4),(5)", "ANALYZE TABLE a, b")
	const settings = "codec: flat, mirror: true, "
	narrow, plain := p.kafka("k", "sequenced", settings+"tables: [$DB.a]"), p.kafka("plain", "sequenced", "codec: flat")
	p.configure("", narrow, plain)
	p.checkSays("rows of $DB.a: up to about 3 rows")
	p.start("", narrow, plain)
	p.child.Await("the first snapshot", patience, func(r *admin.Report) bool { return strings.HasPrefix(r.Destinations[0].Snapshot.Finished, "start") })
	p.exec("INSERT INTO a VALUES (4)", "ANALYZE TABLE a")
	p.catchUp(2)
	p.child.Await("existing rows in the mirror only", patience, func(r *admin.Report) bool {
		sinks := r.Destinations[0].Sinks
		return sinks[0].Rows == 4 && sinks[1].Rows == 1
	})
	p.checkSays("!will publish")

	p.child.WriteConfig(p.configure("snapshot", p.kafka("k", "sequenced", settings)))
	if out := p.control("reload --dry-run"); !strings.Contains(out, "up to about 5 rows") {
		t.Errorf("reload gives no estimate:\n%s", out)
	}
	p.child.Stop()
	p.checkSays("rows of $DB.b: up to about 5 rows", "!snapshot start")
	p.configure("", strings.Replace(narrow, "$DB.k.", "$DB.moved.", 1))
	p.checkSays("rows of $DB.a: up to about 4 rows", "!take a snapshot")

	// The other sink's topic of a expires messages.
	p.configure("", p.kafka("plain", "sequenced", settings))
	p.checkSays("rows of $DB.b: up to about 5 rows", "--entity-name $DB.plain.a --add-config cleanup.policy=compact")
}

func TestOneCommandApprovesManyTables(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE a (id INT PRIMARY KEY)", "CREATE TABLE b LIKE a", "CREATE TABLE c LIKE a",
		"CREATE TABLE keyless (n INT)", "INSERT INTO a VALUES (1)", "INSERT INTO b VALUES (1)", "INSERT INTO c VALUES (1)")
	p.start("snapshot", p.kafka("k", "sequenced", "mirror: true, auto_repair: {delay: 100ms, load: 100%}"))
	awaitStatus := func(counts string) {
		t.Helper()
		p.child.Await(counts, patience, func(*admin.Report) bool { return strings.Contains(p.control("status"), "sink k: "+counts+"\n") })
	}
	p.exec("DROP TABLE a, b")
	awaitStatus("1 equal, 2 needs approval, 1 without a key")
	if out := p.control("recover"); !strings.HasSuffix(out, "--sink k --choice delete\n") {
		t.Fatalf("no command for all tables in\n%s", out)
	}
	p.control("recover --sink k --choice delete --yes")
	awaitStatus("1 equal, 1 without a key")
	if out := p.control("recover"); !strings.Contains(out, "but a table cannot converge") {
		t.Errorf("recover omits the keyless table:\n%s", out)
	}
}
