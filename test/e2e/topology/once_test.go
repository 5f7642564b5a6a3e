//go:build integration

package topology

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
)

func TestOnceOnAStalledReplica(t *testing.T) {
	eachFlavor(t, "", "gtids mariadb", func(t *testing.T, f flavor) {
		a, b := f.pair(t)
		b.Exec("STOP SLAVE")
		if b.MariaDB() {
			b.Exec("SET GLOBAL replicate_wild_do_table='shop.items'")
		} else {
			b.Exec("CHANGE REPLICATION FILTER REPLICATE_WILD_DO_TABLE=('shop.items')")
		}
		b.Exec("START SLAVE")
		d := newDeployment(t, b.Addr)
		d.config = strings.Replace(d.config, "    tables:", "    start: snapshot\n    tables:", 1)
		d.insert(a, 1)
		awaitReplication(t, b, a)
		b.Exec("CREATE TABLE shop.daily (id INT PRIMARY KEY)")
		b.Exec("INSERT INTO shop.daily VALUES (1)")
		run := func(code int, args ...string) string {
			t.Helper()
			path := filepath.Join(t.TempDir(), "config.yaml")
			if err := os.WriteFile(path, []byte(d.config), 0o600); err != nil {
				t.Fatal(err)
			}
			return process.Command(t, append(args, "-c", path)...).Within(patience).Expect(code)
		}
		expect(t, run(1, "run", "--once"), "SOURCE_REPLICATION_FILTERED", "shop.daily", "source.local_tables", " published_rows=2 ")

		d.config = strings.Replace(d.config, "heartbeat: 1s", "local_tables: [shop.daily]", 1)
		b.Exec("INSERT INTO shop.daily VALUES (2)")
		run(0, "check")
		expect(t, run(0, "run", "--once"), " published_rows=1 ")

		b.Exec("STOP SLAVE")
		b.Exec("INSERT INTO shop.daily VALUES (3)")
		expect(t, run(1, "run", "--once"), "SOURCE_REPLICATION_STOPPED", " published_rows=1 ")
	})
}
