package recovery

import (
	"testing"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/state"
)

func TestChoicesPromiseOnlyPossibleRepairs(t *testing.T) {
	sinks := []config.Sink{
		{Name: "auto", AutoRepair: &config.AutoRepair{}},
		{Name: "manual"},
		{Name: "unproven"},
		{Name: "keyless", Key: "none"},
	}
	outputs := map[string]SinkSettings{"auto": {Exact: true}, "manual": {Exact: true}, "keyless": {Exact: true}}
	c := &chooser{p: &planner{settings: &Settings{Destination: &config.Destination{Sinks: sinks}, Outputs: outputs}}}
	var subs []*subscription
	for _, s := range sinks {
		sub := new(subscription)
		sub.ID = state.SinkID("shop", s.Name)
		subs = append(subs, sub)
	}
	const kept = "; missed deletes never reach unproven, keyless"
	for got, want := range map[string]string{
		c.afterGap(subs[:1]):  "; auto_repair then repairs the missed rows for auto, or reports why it cannot",
		c.afterGap(subs[1:]):  repair("manual") + repair("unproven") + kept,
		c.afterSnapshot(subs): "; for auto, manual, a comparison then removes deleted rows, or reports why it cannot" + kept,
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func repair(sink string) string {
	return "; then repair the missed rows with `binlogmq verify --sink " + sink + " --repair --delete-extra --strict`"
}
