package servers

import (
	"testing"

	"github.com/binlogmq/binlogmq/event"
)

// Server 1 is the semi-synchronous primary, and has committed five transactions.
func TestEchoes(t *testing.T) {
	for name, c := range map[string]struct {
		primary, other string
		want           bool
	}{
		"disconnected replica":           {"1:1-5", "read-only disconnected 1:1-6", true},
		"replica of a replica":           {"1:1-5", "read-only replicating 1:1-6", true},
		"writable by mistake":            {"1:1-5", "disconnected 1:1-6", true},
		"after an earlier primary":       {"1:1-5 3:1-9", "read-only stopped 1:1-6 3:1-9", true},
		"promoted, and still idle":       {"1:1-5", "stopped 1:1-6", false},
		"promoted with its applier":      {"1:1-5", "disconnected 1:1-6 2:1", false},
		"replica of a new primary":       {"1:1-5", "read-only replicating 1:1-6 3:1", false},
		"disconnected, without GTIDs":    {"", "read-only disconnected", true},
		"replicating, without GTIDs":     {"", "read-only replicating", false},
		"writable server, without GTIDs": {"", "disconnected", false},
	} {
		primary := observed(t, 1, c.primary)
		if got := observed(t, 2, c.other).echoes(primary, &event.Position{GTIDs: primary.Executed}); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestWritersOnMariaDB(t *testing.T) {
	parse := func(text string) event.GTIDSet {
		set, err := event.ParseGTIDSet(text)
		if err != nil {
			t.Fatal(err)
		}
		return set
	}
	for executed, want := range map[string][2]bool{
		"0-1-5,7-3-2":        {false, false},
		"0-1-6,7-3-2":        {true, false},
		"0-1-6,1-1-1,7-3-2":  {true, false},
		"0-1-5,0-11-6,7-3-2": {false, true},
		"0-1-6,7-3-3":        {true, true},
	} {
		o := observed(t, 1, "")
		o.Server.MariaDB = true
		o.Executed = parse(executed)
		if own, others := o.writersBeyond(parse("0-1-5,7-3-2"), o.Server); [2]bool{own, others} != want {
			t.Errorf("%s: by itself %t, by others %t", executed, own, others)
		}
	}
}
