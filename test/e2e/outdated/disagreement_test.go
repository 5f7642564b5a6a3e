//go:build integration

package outdated

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
)

func (f *fleet) expectDisagreement(want bool, nodes ...*node) {
	f.t.Helper()
	for _, n := range nodes {
		n.Await("the metric of "+n.name, patience, func(*admin.Report) bool {
			return (n.Metrics()["binlogmq_column_rule_warnings"] > 0) == want
		})
	}
	for _, n := range nodes {
		status := f.run(n, "status --require-healthy")
		blames := strings.Contains(status, "outdated") || strings.Contains(status, "update this")
		if blames || strings.Contains(status, "nodes disagree on the column rules of shop") != want {
			f.t.Errorf("want a disagreement: %t, and no blame:\n%s", want, status)
		}
	}
}

// Node c misses a new mask, and is then alone for a moment.
func TestNodesDisagreeOnColumnRules(t *testing.T) {
	withEachStore(t, "zookeeper", func(f *fleet) {
		f.begin(settings{})
		f.restart(masked, f.a, f.b)
		f.expectMask(true)
		f.start(f.c)
		f.expectStandby(f.c, f.a, inColumns)
		f.expectDisagreement(true, f.a, f.b, f.c)

		f.a.Stop()
		f.b.Stop()
		f.c.awaitOwnership()
		f.start(f.a)
		f.expectStandby(f.a, f.c, inColumns)
		f.expectDisagreement(true, f.a, f.c)

		f.reload(masked, f.a, f.c)
		f.expectMask(true)
		f.write(settings{rule: masked.rule, tuning: "headers: [op],"}, f.b) // other messages, but the same rules
		f.start(f.b)
		f.expectDisagreement(false, f.a, f.b, f.c)
	})
}
