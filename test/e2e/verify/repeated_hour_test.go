//go:build integration

package verify

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// Berlin's clocks show 02:30 at both instants.
const (
	readings     = "CREATE TABLE t (sensor INT, at TIMESTAMP(3) NOT NULL, v INT, PRIMARY KEY (sensor, at))"
	repeatedHour = "INSERT INTO t VALUES (1, '2026-10-25 00:30:00', 1), (1, '2026-10-25 01:30:00', 2)"
)

func TestKeysOfTheRepeatedHourDiffer(t *testing.T) {
	t.Parallel()
	const settings = "time_zone: Europe/Berlin, " + unauditedMirror
	p := newPipeline(t, testenv.MySQL(t, "mysql"), inUTC, readings, repeatedHour)
	sinks := []string{p.flatSink("k", "", settings)}
	for _, codec := range testenv.ByTier([]string{"canal-json"}, []string{"canal-json", "canal-protobuf", "maxwell"}) {
		sinks = append(sinks, p.kafka(codec, "sequenced", "codec: "+codec+", "+settings))
	}
	p.start("snapshot", sinks...)
	p.exec(inUTC, "INSERT INTO t SELECT 2, at, v + 2 FROM t", "INSERT INTO t SELECT 3, at, v + 4 FROM t WHERE sensor = 1", "DELETE FROM t WHERE v = 1")
	p.catchUp(len(sinks))
	p.reach("k", "t", admin.TableEqual, "")
	p.holds("k.t", "2 3 4 5 6")
	p.expect(0, "--strict", nil)

	// A repair must rebuild each instant from its key.
	p.unlogged("DELETE FROM t WHERE v IN (3, 6)")
	out := p.run(1, "", "").stdout
	for _, at := range []string{`"2026-10-25 02:30:00.000"`, `"2026-10-25 02:30:00.000+01:00"`} {
		if strings.Count(out, at) != len(sinks) {
			t.Errorf("not every sink has the key %s:\n%s", at, out)
		}
	}
	if strings.Contains(out, "only a tombstone") {
		t.Errorf("a key cannot be read:\n%s", out)
	}
	p.expect(0, repairAll, nil)
	p.holds("k.t", "2 4 5")
}
