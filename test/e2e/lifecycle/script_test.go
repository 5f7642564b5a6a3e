//go:build integration

package lifecycle

import (
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const kafkaSink, pulsarSink = 0, 1

func TestOperatorsDay(t *testing.T) {
	d := deploy(t)
	d.db.Exec("INSERT INTO " + d.schema + ".orders VALUES (-1, '" + phone + "', 1)") // only a snapshot can publish it
	stopLoad := d.startLoad(testenv.ByTier(lightLoad, heavyLoad))
	step := func(name string, do func()) {
		t.Log(name)
		do()
		d.awaitProgress(kafkaSink, pulsarSink)
	}
	d.awaitProgress(kafkaSink, pulsarSink)
	step("add a table", d.addOrders)
	step("mask a column", func() {
		d.maskPhones()
		d.command("snapshot", "start", "--tables", d.schema+".users", "--wait")
	})
	step("rotate the password", func() { d.setPassword("second-secret") })

	first, _ := d.owner()
	step("pause a sink, replace the owner, resume", func() {
		d.command("pause", "--sink", "kafka")
		d.awaitProgress(pulsarSink)
		d.nodes[first].Stop()
		if strings.Contains(d.nodes[first].Log(), "-secret") {
			t.Error("a password was logged")
		}
		d.await("the pause on the new owner", func(s *admin.Destination) bool { return s.Sinks[kafkaSink].State == "paused" })
		d.start(first)
		d.awaitProgress(pulsarSink)
		d.command("resume", "--sink", "kafka")
	})
	step("kill and replace the other node", func() {
		d.nodes[1-first].Kill()
		d.start(1 - first)
	})

	t.Logf("verify under load:\n%s", d.command("verify"))
	stopLoad()
	d.checkTopics()
	t.Logf("verify at rest:\n%s", d.command("verify", "--strict"))

	// An idle sink saves reloaded settings a moment after the reload returns.
	d.columns = fmt.Sprintf("{ table: %s.*, mask: [phone] }", d.schema)
	d.reload()
	d.command("verify", "--tables", d.schema+".users")

	owner, _ := d.owner()
	for _, args := range [][]string{
		{"verify", "--tables", d.schema + ".users," + d.schema + ".ordrs"},
		{"snapshot", "start", "--wait", "--tables", d.schema + ".ordrs*"},
	} {
		out, err := process.Command(t, append(args, "--config", d.nodes[owner].ConfigFile())...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), "CLI_USAGE") {
			t.Errorf("%v accepts a mistyped table: %v\n%s", args, err, out)
		}
	}
}
