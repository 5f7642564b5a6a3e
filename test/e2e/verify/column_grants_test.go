//go:build integration

package verify

import (
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/client"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// withColumnGrants mirrors orders and items. The account cannot read items.secret.
func withColumnGrants(t *testing.T, kind, foreignKey string) *pipeline {
	p := newPipeline(t, testenv.MySQL(t, kind), threeRows("orders")...)
	p.exec("CREATE TABLE items (id INT PRIMARY KEY, v INT, secret INT, FOREIGN KEY ("+foreignKey+") REFERENCES orders (id) ON DELETE CASCADE)",
		"INSERT INTO items SELECT id, id, id FROM orders", "GRANT SELECT (id, v) ON items TO "+p.useAccount("$DB.orders"))
	p.destination = "columns: [{table: $DB.items, exclude: [secret]}]"
	p.start("snapshot", p.flatSink("k", "", unauditedMirror))
	return p
}

// I17: MySQL denies SHOW CREATE TABLE, but lists the key.
func TestCascadeWithColumnGrants(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for _, kind := range []string{"mysql", "mysql57", "mysql84"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			p := withColumnGrants(t, kind, "v")
			p.endsEqual("k", "items", "1 2 3")
			p.checkSays("!hide foreign keys")
			p.exec("DELETE FROM orders WHERE id = 1")
			p.awaitValues("items", "id", "2 3")
			p.exec("ALTER TABLE items COMMENT 'its keys must be read again'", "DELETE FROM orders WHERE id = 2")
			p.awaitValues("items", "id", "3")
		})
	}
}

// I17: MariaDB hides all keys of such a table, and MySQL those on hidden columns.
func TestColumnGrantsThatHideForeignKeys(t *testing.T) {
	t.Parallel()
	for kind, foreignKey := range map[string]string{"mariadb": "v", "mariadb114": "v", "mysql": "secret"} {
		t.Run(kind, func(t *testing.T) {
			if kind != "mariadb" {
				testenv.FullOnly(t)
			}
			t.Parallel()
			p := withColumnGrants(t, kind, foreignKey)
			p.awaitNotes("both comparisons", func(n admin.SinkNotes) bool { return len(n.Checked) == 2 && len(n.Drift) == 0 })
			state := p.reach("k", "items", admin.TableUnchecked, "foreign keys")
			p.checkSays("hide foreign keys", state.Fix)
			p.command(0, "", "verify")
			p.child.Stop()
			p.command(0, "", "run --once")

			p.start("latest", p.flatSink("k", "", unauditedMirror))
			p.exec("DELETE FROM orders WHERE id = 1")
			p.awaitValues("orders", "id", "2 3")
			p.reach("k", "items", admin.TableUnchecked, "foreign keys")
			p.holds("k.items", "1 2 3") // the write caused no comparison

			p.exec(state.Fix)
			p.endsEqual("k", "items", "2 3")
			p.exec("DELETE FROM orders WHERE id = 2")
			p.awaitValues("items", "id", "3")
			p.checkSays("!hide foreign keys")
			conn, err := client.Connect(p.mysql.Addr, p.mysql.ReplUser, p.mysql.ReplPassword, p.db)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if _, err := conn.Execute("SELECT secret FROM items"); err == nil || !strings.Contains(err.Error(), "denied") {
				t.Errorf("reading the hidden column: %v", err)
			}
		})
	}
}
