//go:build integration

package verify

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// The pipelines take turns, because Pulsar allows one producer. A claim outlasts a stop.
func TestMirrorLeavesTheRowsOfAnotherPipeline(t *testing.T) {
	onBothBrokers(t, func(t *testing.T, name string) {
		if name == "p" {
			testenv.FullOnly(t)
		}
		server := testenv.MySQL(t, "mysql")
		a, b := newPipeline(t, server, eightRows[0]), newPipeline(t, server, eightRows[0])
		a.fill("t", "v", 12_010)
		b.fill("t", "other", 12_001) // more than a comparison inspects in detail
		sink := a.expand(a.sinkNamed(name, "codec: flat, mirror: true, auto_repair: {delay: 1s, every: 2s, load: 100%}"))
		const warning = "already have messages"
		a.configure("snapshot", sink)
		a.checkSays("!" + warning)
		a.start("snapshot", sink)
		a.child.Stop()
		a.checkSays("!" + warning)

		topic := strings.Split(sink, `"`)[1]
		b.configure("snapshot", strings.Replace(sink, "codec:", `routes: [{table: $DB.t, topic: "`+topic+`", unique_keys: true}], codec:`, 1))
		b.checkSays("!" + warning)
		b.configure("snapshot", sink)
		b.checkSays(warning, "its own topics")
		b.start("snapshot", sink)
		b.exec("DELETE FROM t WHERE id = 1")
		b.catchUp(1)
		b.child.Stop()

		a.start("snapshot", sink)
		a.reach(name, "t", admin.TableCannotConverge, "has overwritten 12000 rows")
		a.expect(1, "", findings{"t": "values=12000"}) // only the deleted key was repaired
	})
}
