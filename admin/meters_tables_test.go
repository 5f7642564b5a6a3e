package admin

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

func TestTableStateMetrics(t *testing.T) {
	notes := &SinkNotes{AutoRepair: true}
	for i := range 50_000 {
		notes.Tables = append(notes.Tables, TableState{Table: fmt.Sprint("shop.t", i), State: TableRepairing, AbsentRows: 2})
	}
	notes.Tables = append(notes.Tables, TableState{Table: "shop.y", State: TableEqual, OtherKeys: 7}, TableState{Table: "shop.z", State: TableNeedsApproval})
	s := serve(t, Options{Report: func() Report {
		return Report{Destinations: []Destination{{Name: "shop", Sinks: []Sink{{Name: "mirror", SinkNotes: notes}, {Name: "plain"}}}}}
	}})
	page := call(s, "GET /metrics").Body.String()
	for _, want := range []string{
		`tables{.*state="repairing"} 50000`, `tables{.*state="equal"} 1`, `tables{.*state="cannot_converge"} 0`,
		`table_state{.*state="needs_approval",table="shop.z"} 1`, `absent_rows{.*} 100000`, `other_producer_keys{.*} 7`,
	} {
		if !regexp.MustCompile("binlogmq_sink_" + want + "\n").MatchString(page) {
			t.Errorf("no series matches %s", want)
		}
	}
	for name, want := range map[string]int{"binlogmq_sink_tables": 5, "binlogmq_sink_table_state": maxStateSeries + 1} {
		if got := strings.Count(page, name+"{"); got != want {
			t.Errorf("%s has %d series, want %d", name, got, want)
		}
	}
}
