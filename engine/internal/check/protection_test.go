package check

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/config"
)

func TestNewMaskNeedsNoSnapshotInAMirror(t *testing.T) {
	for name, test := range map[string]struct {
		sink config.Sink
		want string
	}{
		"mirror":              {config.Sink{Mirror: true, AutoRepair: &config.AutoRepair{AfterAlter: true}}, "the mirror publishes"},
		"without after_alter": {config.Sink{Mirror: true, AutoRepair: &config.AutoRepair{}}, "replace each row's"},
		"plain sink":          {config.Sink{}, "replace each row's"},
	} {
		old := &config.Destination{Sinks: []config.Sink{test.sink}}
		masked := test.sink
		masked.Columns = []config.ColumnRule{{Table: "shop.customers", Mask: []string{"email"}}}
		c := &checker{cfg: &config.Config{}, update: &Update{Old: old}}
		newSinkCheck(c, old, &masked).addedProtection()
		if len(c.findings) != 1 || !strings.HasPrefix(c.findings[0].Fix, test.want) {
			t.Errorf("%s: findings are %+v, want one whose fix starts with %q", name, c.findings, test.want)
		}
	}
}
