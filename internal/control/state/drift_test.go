package state

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
)

func TestResolveKeepsLaterEvents(t *testing.T) {
	var l DriftLog
	r, all := DriftRecord{SinkTable: SinkTable{"k", "db", "t"}, Cause: event.DriftCascade}, func(*DriftRecord) bool { return true }
	scan := l.Record(r).Last
	for l.Records("k")[0].Last.Equal(scan) {
		if l.Record(r) != nil {
			t.Fatal("a second record for one table and cause")
		}
	}
	if l.Resolve(all, scan); len(l.Records("k")) != 1 {
		t.Fatal("an event after the scan was cleared")
	}
	if l.Resolve(all, time.Now()); len(l.Records("k")) != 0 {
		t.Error("the record remains")
	}
}

func TestDriftRecordsAreBounded(t *testing.T) {
	var l DriftLog
	for i := range 2 * maxDriftRecords {
		l.Record(DriftRecord{SinkTable: SinkTable{"k", "db", fmt.Sprint(i)}, Cause: event.DriftTruncate})
	}
	if all := l.Records("k"); len(all) != maxDriftRecords+1 || all[maxDriftRecords].Name() != "*.*" {
		t.Errorf("%d records, the last for %s", len(all), all[len(all)-1].Name())
	}
}

func TestDeletesCountForADay(t *testing.T) {
	c := CheckedTable{Charged: []DeleteCount{{time.Now().Add(-25 * time.Hour), 500}, {time.Now().Add(-23 * time.Hour), 7}}}
	c.Charge(1)
	if c.Charge(2); c.RecentDeletes() != 10 {
		t.Errorf("%d recent deletes in %v", c.RecentDeletes(), c.Charged)
	}
}

func TestNoRepairIsPromisedForUncoveredTable(t *testing.T) {
	var l DriftLog
	d := &config.Destination{Name: "d", Sinks: []config.Sink{{Name: "k", AutoRepair: config.DefaultAutoRepair()}}}
	r := l.Record(DriftRecord{SinkTable: SinkTable{"k", "db", "keyless"}, Cause: event.DriftTruncate})

	if got := l.Describe(r, "", d); !got.Automatic || !strings.HasPrefix(got.Fix, "binlogmq verify") {
		t.Errorf("before the attempt: %+v", got)
	}
	l.Check(r.SinkTable, func(c *CheckedTable) { c.Obstacle = NotComparable })
	if got := l.Describe(r, "", d); got.Automatic || !strings.HasSuffix(got.Fix, "--choice acknowledge") {
		t.Errorf("after the attempt: %+v", got)
	}
}
