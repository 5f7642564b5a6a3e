//go:build integration

package outdated

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
)

// expectUnreached reloads n, which must apply its file, and fail because of the other node.
func (f *fleet) expectUnreached(n, other *node) {
	f.t.Helper()
	out := process.Command(f.t, "reload", "-c", n.file).Expect(1)
	named := strings.Contains(out, "[CLUSTER_NODE_NOT_RELOADED] node "+other.name+" still has other settings for shop")
	if !named || strings.Contains(out, "configuration reloaded") {
		f.t.Fatalf("reload does not name node %s:\n%s", other.name, out)
	}
}

func TestReloadNamesANodeWithOtherSettings(t *testing.T) {
	withEachStore(t, "zookeeper", func(f *fleet) {
		f.advertise = false
		f.begin(settings{})

		f.write(masked, f.a)
		f.expectUnreached(f.a, f.b)
		f.expectMask(true)
		f.run(f.a, "reload --local")

		f.write(masked, f.b) // the advice
		f.run(f.b, "reload")
		f.run(f.a, "reload")

		// This changes no message, and only the standby has it.
		f.write(settings{rule: masked.rule, tuning: "workers: 2,"}, f.b)
		f.expectUnreached(f.b, f.a)
	})
}
