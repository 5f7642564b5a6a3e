package servers

import "testing"

func TestErrantTransactionsAreNoLead(t *testing.T) {
	for name, c := range map[string]struct {
		current string
		others  []string // in order
		want    string
	}{
		"replication breaks":        {"1:1-5", []string{"replicating 1:1-5 2:1", "stopped 1:1-5 2:1"}, "2:1"},
		"writes after a promotion":  {"1:1-5", []string{"replicating 1:1-5 2:1", "stopped 1:1-5 2:1-3"}, "2:1"},
		"broken before the start":   {"1:1-5", []string{"disconnected 1:1-5 2:1", "disconnected 1:1-5 2:1-2"}, "2:1"},
		"promoted before the start": {"1:1-5", []string{"stopped 1:1-5 2:1"}, ""},
		"a former primary":          {"1:1-5 2:1-9", []string{"replicating 1:1-5 2:1-9"}, ""},
		"the primary of a circle":   {"read-only 1:1-5", []string{"replicating 1:1-5 2:1-9"}, ""},
	} {
		var w errantWatch
		var got string
		for _, other := range c.others {
			got = w.update(observed(t, 1, c.current), observed(t, 2, other)).String()
		}
		if want := observed(t, 2, c.want).Executed.String(); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}
