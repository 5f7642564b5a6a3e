//go:build integration

package verify

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// I17: the waiting ALTER blocks the lookup of the table's foreign keys, and then adds one.
func TestForeignKeyThatWaitedForALock(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"))
	for _, table := range []string{"users", "posts", "other"} {
		p.exec(threeRows(table)...)
	}
	sinks := []string{p.flatSink("k", "", unauditedMirror), p.flatSink("plain", "", "tombstones: true")}
	p.start("snapshot", sinks...)
	p.endsEqual("k", "posts", "1 2 3")
	p.child.Stop()

	p.exec("ALTER TABLE posts COMMENT 'its keys must be read again'", "UPDATE other SET v = v + 1")
	reader := p.mysql.Connect(p.db)
	for _, statement := range []string{"BEGIN", "SELECT * FROM users"} {
		if _, err := reader.Execute(statement); err != nil {
			t.Fatal(err)
		}
	}
	migration := p.mysql.Connect(p.db)
	altered := make(chan error, 1)
	go func() {
		_, err := migration.Execute("ALTER TABLE posts ADD FOREIGN KEY (id) REFERENCES users (id) ON DELETE CASCADE")
		altered <- err
	}()
	for waiting := p.expand("SELECT 1 FROM information_schema.PROCESSLIST WHERE DB='$DB' AND STATE LIKE '%metadata lock'"); len(p.mysql.Query(waiting)) == 0; {
		select {
		case err := <-altered:
			t.Fatalf("the ALTER did not wait: %v", err)
		case <-time.After(20 * time.Millisecond):
		}
	}
	p.start("latest", sinks...)
	p.awaitDrift("k", "posts cascade")
	p.awaitDrift("plain")
	if log := p.child.Log(); !strings.Contains(log, "cannot read foreign keys") {
		t.Errorf("no warning in\n%s", log)
	}

	if err := errors.Join(reader.Commit(), <-altered); err != nil {
		t.Fatal(err)
	}
	p.exec("DELETE FROM users WHERE id = 1")
	p.awaitDrift("plain", "posts cascade")
	p.awaitValues("posts", "id", "2 3")
}

func TestPartialGrantsPrintTheirFix(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for name, statements := range map[string]string{
		"hidden":  "GRANT LOCK TABLES ON `$EXACT`.* TO $ACCOUNT",
		"listed":  "GRANT TRIGGER ON `$EXACT`.* TO $ACCOUNT",
		"columns": "GRANT SELECT (id) ON $DB.t TO $ACCOUNT; REVOKE SELECT ON `$DB%`.* FROM $ACCOUNT",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPipeline(t, testenv.MySQL(t, "mariadb"), threeRows("t")...)
			names := strings.NewReplacer("$ACCOUNT", p.useAccount("`$DB%`.*"), "$EXACT", strings.ReplaceAll(p.db, "_", `\_`))
			p.start("snapshot", p.flatSink("k", "", unauditedMirror))
			p.awaitProofs()
			p.exec(strings.Split(names.Replace(statements), "; ")...)
			state := p.reach("k", "t", admin.TableCannotConverge, "cannot read the table")
			for _, line := range []string{"verify", "check"} {
				if o := p.command(1, "", line); !strings.Contains(o.stdout+o.stderr, "GRANT SELECT ON") {
					t.Errorf("%s does not name the grant:\n%s%s", line, o.stdout, o.stderr)
				}
			}
			p.exec(state.Fix)
			p.endsEqual("k", "t", "1 2 3")
		})
	}
}
