//go:build integration

package verify

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// shop has two levels of cascades, as Sakila does.
var shop = []string{
	"CREATE TABLE staff (" + shopColumns + ")",
	"CREATE TABLE customer (" + shopColumns + ")",
	"CREATE TABLE rental (" + shopColumns + ", FOREIGN KEY (parent) REFERENCES customer (id) ON DELETE CASCADE ON UPDATE CASCADE)",
	"CREATE TABLE payment (" + shopColumns + ", FOREIGN KEY (parent) REFERENCES rental (id) ON DELETE CASCADE, FOREIGN KEY (other) REFERENCES staff (id) ON DELETE SET NULL)",
	"INSERT INTO staff (id) SELECT n FROM " + numbers(5),
	"INSERT INTO customer (id) SELECT n FROM " + numbers(20),
	"INSERT INTO rental (id, parent) SELECT n, 1 + n % 20 FROM " + numbers(60),
	"INSERT INTO payment (id, parent, other) SELECT n, 1 + n % 60, 1 + n % 5 FROM " + numbers(120),
}

// awaitCopies waits until the consumers of the sinks have all tables of shop.
func (p *pipeline) awaitCopies(sinks ...string) {
	p.t.Helper()
	for _, sink := range sinks {
		for _, table := range []string{"staff", "customer", "rental", "payment"} {
			p.awaitCopy(sink, table)
		}
	}
}

// writeShop changes shop at random until stop is called.
func (p *pipeline) writeShop(random *rand.Rand) (stop func()) {
	ctx, cancel := context.WithCancel(p.t.Context())
	conn := p.mysql.Connect(p.db)
	var wg sync.WaitGroup
	wg.Go(func() {
		for retry.Sleep(ctx, 20*time.Millisecond) == nil {
			customer, rental, staff := 1+random.IntN(30), 1+random.IntN(90), 1+random.IntN(5)
			statements := []string{
				fmt.Sprintf("INSERT IGNORE INTO customer (id) VALUES (%d)", customer),
				fmt.Sprintf("INSERT IGNORE INTO staff (id) VALUES (%d)", staff),
				fmt.Sprintf("INSERT IGNORE INTO rental (id, parent) VALUES (%d, %d)", rental, customer),
				fmt.Sprintf("INSERT IGNORE INTO payment (id, parent, other) VALUES (%d, %d, %d)", 1+random.IntN(200), rental, staff),
				fmt.Sprintf("UPDATE payment SET v=v+1 WHERE parent=%d", rental),
				fmt.Sprintf("UPDATE rental SET v=v+1 WHERE parent=%d", customer),
			}
			if random.IntN(8) == 0 {
				statements = []string{
					fmt.Sprintf("DELETE FROM customer WHERE id=%d", customer),
					fmt.Sprintf("DELETE FROM staff WHERE id=%d", staff),
					fmt.Sprintf("UPDATE IGNORE customer SET id=%d WHERE id=%d", 1+random.IntN(30), customer),
				}
			}
			if _, err := conn.Execute(statements[random.IntN(len(statements))]); err != nil {
				p.t.Error(err)
				return
			}
		}
	})
	stop = func() { cancel(); wg.Wait() }
	p.t.Cleanup(stop)
	return stop
}

func TestCascadesConvergeUnderKills(t *testing.T) {
	t.Parallel()
	const settings = mirror + "auto_repair: {delay: 100ms, every: 0, max_deletes: 100000, load: 100%}"
	p := newPipeline(t, testenv.MySQL(t, "mysql"), shop...)
	sinks := []string{p.kafka("k", "sequenced", settings), p.pulsar("p", "", settings)}
	p.start("snapshot", sinks...)
	p.awaitCopies("k", "p")
	kills, random := 4, rand.New(rand.NewPCG(1, 2))
	if testenv.Full() {
		kills = 100
	}
	stop := p.writeShop(rand.New(rand.NewPCG(3, 4)))
	for range kills {
		time.Sleep(time.Duration(random.IntN(2500)) * time.Millisecond) // selects the moment of the crash
		p.child.Kill()
		p.child = process.Start(t, p.configure("snapshot", sinks...))
		p.child.AwaitReady()
	}
	stop()
	p.catchUp(2)
	for _, sink := range []string{"k", "p"} {
		p.awaitDrift(sink)
		p.awaitCopies(sink)
		if p.copyOf(sink, "payment").repairs("cascade") == 0 {
			t.Errorf("no message of sink %s has the repair header", sink)
		}
	}
}

func TestRepairsWithEveryCodec(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), shop...)
	sinks := p.everyCodec(`tables: ["$DB.payment"], auto_repair: {delay: 100ms, load: 100%}`)
	p.start("snapshot", sinks...)
	p.exec("DELETE FROM customer WHERE id=1", "DELETE FROM staff WHERE id=2")
	p.catchUp(len(sinks))
	p.child.Await("the repairs", patience, func(r *admin.Report) bool {
		return !slices.ContainsFunc(r.Destinations[0].Sinks, func(s admin.Sink) bool {
			n := s.Notes()
			return len(n.Drift) > 0 || len(n.Checked) != 1 || n.Checked[0].Equal.IsZero() || n.Checked[0].Deletes != 6 || n.Checked[0].Rows != 24
		})
	})
	p.expect(0, "--strict", findings{"payment": ""})
}

func TestAuditsAndTheDeleteLimit(t *testing.T) {
	t.Parallel()
	fill := "INSERT INTO t (id) SELECT n FROM " + numbers(300)
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t ("+shopColumns+")", fill)
	sink := p.kafka("k", "sequenced", mirror+"auto_repair: {delay: 100ms, every: 1s, load: 100%}")
	p.start("snapshot", sink)
	await := func(what string, done func(admin.SinkNotes) bool) {
		t.Helper()
		p.child.Await(what, patience, func(r *admin.Report) bool { return r.Healthy() && done(r.Destinations[0].Sinks[0].Notes()) })
	}
	await("an audit that repairs nothing", func(n admin.SinkNotes) bool {
		return len(n.Checked) == 1 && !n.Checked[0].Equal.IsZero() && n.Checked[0].Rows+n.Checked[0].Deletes == 0
	})

	// A logged TRUNCATE is exempt from the limit.
	p.exec("TRUNCATE t", "INSERT INTO t (id) VALUES (1000)")
	p.awaitCopy("k", "t")
	p.awaitDrift("k")
	p.exec(fill)
	p.unlogged("BEGIN", "DELETE FROM t WHERE id <= 80", "UPDATE t SET v=1 WHERE id=200", "COMMIT")
	p.awaitCopy("k", "t")
	p.awaitDrift("k")

	// The earlier 80 deletes still count after a crash. Rows are repaired meanwhile.
	p.child.Kill()
	p.unlogged("DELETE FROM t WHERE id <= 110", "UPDATE t SET v=2 WHERE id=200")
	p.start("snapshot", sink)
	await("withheld deletes", func(n admin.SinkNotes) bool { return len(n.Drift) == 1 && n.Drift[0].DeletesWaiting == 30 })
	c := p.copyOf("k", "t")
	await("the row", func(admin.SinkNotes) bool { return slices.Contains(c.sorted(), "200,,,2") })
	if keys := len(c.sorted()); keys != 221 {
		t.Errorf("%d keys before the approval", keys)
	}
	for _, name := range []string{"unrepaired_seconds", "deletes_waiting", "repaired_keys_total", "table_equal_timestamp_seconds"} {
		if !strings.Contains(p.child.Get("/metrics"), "\nbinlogmq_sink_"+name+"{") {
			t.Errorf("no metric %s", name)
		}
	}
	p.control("recover --choice delete --yes")
	p.awaitCopy("k", "t")
	p.awaitDrift("k")

	// After DROP TABLE, even a few deletes wait.
	p.exec("DELETE FROM t WHERE id < 1000", "DROP TABLE t", "CREATE TABLE t ("+shopColumns+")")
	await("withheld deletes", func(n admin.SinkNotes) bool { return len(n.Drift) > 0 && n.Drift[0].DeletesWaiting == 1 })
	p.control("recover --choice delete --yes")
	p.awaitCopy("k", "t")
	if c.repairs("truncate") != 300 || c.repairs("audit") != 112 {
		t.Errorf("%d repairs for the TRUNCATE, %d for audits", c.repairs("truncate"), c.repairs("audit"))
	}
}

func TestCheckNamesWhatRepairsMiss(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), shop...)
	const settings = mirror + "tombstones: true, auto_repair: true"
	compacted := p.pulsar("p", "topics: {compact: true, partitions: 2}", settings)
	p.configure("snapshot", compacted)
	if out := p.command(0, "", "check").stdout; strings.Contains(out, "auto_repair cannot") || strings.Contains(out, "auto_repair misses") {
		t.Errorf("a warning about a covered sink:\n%s", out)
	}
	p.start("snapshot", compacted)
	p.child.Stop()
	if threshold := testenv.Pulsar(t).Admin("GET", "persistent/public/default/"+p.db+".p.rental/compactionThreshold", ""); threshold != "67108864" {
		t.Errorf("the compaction threshold is %q", threshold)
	}
	p.exec("CREATE TABLE keyless (n INT)")
	p.configure("snapshot", p.kafka("k", "sequenced", settings))
	out := p.command(0, "", "check").stdout
	for _, want := range []string{"without a unique message key: $DB.keyless", "not known to be compacted"} {
		if !strings.Contains(out, p.expand(want)) {
			t.Errorf("want %q in\n%s", want, out)
		}
	}
}
