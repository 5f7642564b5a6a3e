package servers

import "testing"

func TestDecide(t *testing.T) {
	for name, c := range map[string]struct {
		current prospect
		others  []prospect
		forked  bool
		want    prospect
	}{
		"only server":                 {lacks, nil, false, lacks},
		"purged everywhere":           {lacks, []prospect{lacks, lacks}, false, lacks},
		"cloned member":               {lacks, []prospect{silent, has}, false, has},
		"unreachable server":          {lacks, []prospect{lacks, silent}, false, silent},
		"other replica lags":          {behind, []prospect{catchingUp, lacks}, false, catchingUp},
		"lossy promotion":             {behind, []prospect{silent, catchingUp}, true, behind},
		"promoted with a relay log":   {catchingUp, []prospect{silent}, true, catchingUp},
		"reset, but a replica has it": {lacks, []prospect{has}, true, has},
	} {
		var others []answer
		for _, p := range c.others {
			others = append(others, answer{prospect: p})
		}
		if got := decide(answer{prospect: c.current}, others, c.forked); got.prospect != c.want {
			t.Errorf("%s: prospect %d, want %d", name, got.prospect, c.want)
		}
	}
}
