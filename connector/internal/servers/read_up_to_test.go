package servers

import (
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/event"
)

func TestReadUpTo(t *testing.T) {
	report := Report{File: "binlog.000001", ReadUpTo: time.Unix(0, 0)}
	var goal binlogEnd
	for _, poll := range []struct {
		second    int64
		read, end uint64
		want      int64
	}{
		{1, 50, 100, 0},
		{2, 99, 200, 0},
		{3, 150, 300, 1}, // it stays more than one poll behind
		{4, 250, 400, 1},
		{5, 350, 500, 3},
		{6, 600, 600, 6},
		{7, 600, 600, 7},
		{8, 600, 700, 7},
	} {
		report.Offset = poll.read
		report.advance(&goal, binlogEnd{event.Position{File: report.File, Offset: poll.end}, time.Unix(poll.second, 0)})
		if got := report.ReadUpTo.Unix(); got != poll.want {
			t.Errorf("at second %d, it has read up to second %d, want %d", poll.second, got, poll.want)
		}
	}
}
