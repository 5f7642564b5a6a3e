//go:build integration

package verify

import (
	"maps"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestRepeatedCreateKeepsProofs(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	const (
		parent = "CREATE TABLE IF NOT EXISTS parent (id INT PRIMARY KEY)"
		child  = "CREATE TABLE IF NOT EXISTS child (id INT PRIMARY KEY, parent INT, FOREIGN KEY (parent) REFERENCES parent (id) ON DELETE CASCADE)"
	)
	p := newPipeline(t, testenv.MySQL(t, "mysql"), parent, child)
	p.startMirrors(t.TempDir(), p.kafka("k", "sequenced", "codec: flat, mirror: true, auto_repair: {delay: 1s}"))
	before := p.awaitProofs()
	p.exec(parent, child, "INSERT INTO parent VALUES (1)")
	if after := p.awaitProofs(); len(before) != 2 || !maps.EqualFunc(before, after, time.Time.Equal) {
		t.Errorf("the tables were compared at %v, and then at %v", before, after)
	}
}
