//go:build integration

package release

import (
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestUpgradeComparesNoTable changes rows without logging that, so that a comparison would
// show in their topic.
func TestUpgradeComparesNoTable(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release03, func(t *testing.T, r release) {
		w, current := newWorkspace(t, testenv.MySQL(t, "mysql")), process.Binary(t)
		w.sql("CREATE TABLE settled (id INT PRIMARY KEY, p INT)", "CREATE TABLE dropped LIKE settled", "INSERT INTO dropped VALUES (1, 1)")
		w.mustRun(r.binary, "init mysql://$USER@$HOST:$PORT/$DB --mirror --kafka $KAFKA --admin $ADMIN --no-check")
		const repair = "auto_repair: { load: 100%, delay: 1s }"
		w.write("config.yaml", strings.NewReplacer("auto_repair: true", repair, "mirror: true", "mirror: true\n        "+repair).Replace(w.read("config.yaml")))

		p := w.start(r.binary)
		w.awaitSnapshot(p)
		w.sql("TRUNCATE settled", "INSERT INTO settled VALUES (1, 1)", "DROP TABLE dropped")
		w.awaitWaitingDeletes(p, "dropped")
		w.awaitRepaired(p, "settled")
		w.awaitProof(p, "settled")
		p.Stop()

		w.sql("SET sql_log_bin = 0", "UPDATE settled SET p = 2", "SET sql_log_bin = 1")
		messages := len(w.topic("$DB.settled"))
		w.run(current, "run --once") // it does all that is due, and fails because deletes wait
		if now := len(w.topic("$DB.settled")); now != messages {
			t.Errorf("the upgrade compared an equal table, and published %d messages", now-messages)
		}
		p = w.start(current)
		w.awaitWaitingDeletes(p, "dropped")
		p.Await("an equal table", patience, func(r *admin.Report) bool {
			return slices.ContainsFunc(r.Destinations[0].Sinks[0].Notes().Tables, func(s admin.TableState) bool {
				return s.Table == w.name+".settled" && s.State == admin.TableEqual
			})
		})
		p.Stop()
	})
}
