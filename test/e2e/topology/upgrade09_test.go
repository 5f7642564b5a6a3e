//go:build integration

package topology

import (
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

const release09 = "c59c06bf"

// I12: only the cursor record of 0.9 shows that the replica's own transaction was harmless.
func TestUpgradeWithAnErrantTransaction(t *testing.T) {
	testenv.FullOnly(t)
	c := newCluster(t)
	d := c.deployment()
	d.startRelease(release09)
	d.awaitSource(c.replica)
	c.write(d)
	c.errant(d, "FLUSH PRIVILEGES")
	c.write(d)
	d.Stop()
	c.replica.Kill()
	d.insert(c.primary, 1)
	d.start()
	c.expectMove(d)
}
