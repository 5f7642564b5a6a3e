//go:build integration

package topology

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const release07 = "85b61ea0"

// startRelease starts the last release instead in the quick tier.
func (d *deployment) startRelease(commit string) {
	_, binary := testenv.Release(d.t, testenv.OldOrLast(commit))
	d.Child = process.StartWith(d.t, d.config, process.Options{Binary: binary})
}

// I16: the rule of a table that a new server has renamed outlasts an upgrade. Before the switchover,
// 0.7 saves a roster if it keeps no definitions. After it, it saves lineage steps through a junction.
func TestUpgradeWithAnUnseenRename(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	s := flavor{"mysql", append([]string{"--binlog-row-metadata=FULL"}, flavors["gtids"].options...)}.blueGreen(t)
	roster := newDeployment(t, s.blue.Addr)
	roster.config += "    schema: log\n"
	junction := newDeployment(t, s.blue.Addr)
	s.blue.Exec("CREATE TABLE shop.users LIKE shop.items")
	s.blue.Exec("ALTER TABLE shop.items DROP email")
	for _, d := range []*deployment{roster, junction} {
		d.config = strings.ReplaceAll(d.config, "codec:", "columns: [{ table: shop.users, exclude: [email] }], codec:")
		d.startRelease(release07)
		d.AwaitReady()
		d.Stop()
		d.config = strings.Replace(d.config, s.blue.Addr, s.green.Addr, 1)
	}
	awaitReplication(t, s.green, s.blue)
	promote(s.green)
	for _, statement := range unloggedRename {
		s.green.Exec(statement)
	}
	roster.start()
	roster.expectHiddenEmail(s.green, 501)

	junction.startRelease(release07)
	junction.expectHiddenEmail(s.green, 502)
	junction.Kill()
	junction.start()
	junction.expectHiddenEmail(s.green, 503)
}

// Release 0.7 saves this stop with the cure "earliest".
func TestUpgradeAfterGreensPurge(t *testing.T) {
	eachFlavor(t, "", "gtids", func(t *testing.T, f flavor) {
		s := f.blueGreen(t)
		d := newDeployment(t, s.blue.Addr)
		d.startRelease(release07)
		d.AwaitReady()
		s.change(d, "ANALYZE TABLE shop.items")
		s.green.PurgeBinlog()
		s.change(d)
		s.switchOver(d)
		d.startRelease(release07)
		d.awaitError("--choice earliest")
		d.Await("a saved failure", patience, func(r *admin.Report) bool { return r.Destinations[0].Phase == "failed" })
		d.Kill()
		file := filepath.Join(t.TempDir(), "config.yaml") // the process's own directory is gone
		if err := os.WriteFile(file, []byte(d.config), 0o600); err != nil {
			t.Fatal(err)
		}
		expect(t, process.Command(t, "recover", "--json", "-c", file).Expect(1), `"choice": "earliest"`)
		process.Command(t, "recover", "--choice", "earliest", "--yes", "-c", file).Expect(0)
		d.start()
		d.awaitEqual(s.green)
	})
}
