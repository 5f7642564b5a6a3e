package connector

import (
	"testing"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

// I4: After a rotation, MariaDB's view can be past the end of the binlog. So a transaction
// is proven only if it was logged before the view was taken, and also starts before that view.
func TestMariaDBProofNeedsTheGTIDAndTheView(t *testing.T) {
	logged, err := event.ParseGTIDSet("0-1-7")
	if err != nil {
		t.Fatal(err)
	}
	view := event.Position{File: "binlog.000002", Offset: 4000}
	for name, c := range map[string]struct {
		gtid   string
		start  uint64
		proven bool
	}{
		"logged, and before the view":       {"0-1-7", 400, true},
		"logged, but not before the view":   {"0-1-7", 4000, false},
		"before the view, but logged later": {"0-1-8", 400, false},
	} {
		gtid, err := event.ParseGTID(c.gtid)
		if err != nil {
			t.Fatal(err)
		}
		machine := binlog.NewMachine(binlog.Options{Position: event.Position{File: view.File, Offset: c.start}})
		g := &commitGate{sv: &source.Server{MariaDB: true}, machine: machine, gtids: logged, upTo: view}
		if got := g.proven(gtid); got != c.proven {
			t.Errorf("%s: proven is %v", name, got)
		}
		machine.Close()
	}
}
