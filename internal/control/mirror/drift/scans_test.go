package drift

import (
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/event"
)

func TestScanUnderEarlierSettingsProvesNothing(t *testing.T) {
	f := newFixture(t)
	f.apply(Configured{Sink: "k", Digest: "new", Mirror: true})
	late := f.attempt(orders)
	late.Digest = "old"
	f.apply(Compared{Attempt: late, HasTopic: true})
	if d := f.decide(orders); d.State == admin.TableEqual {
		t.Errorf("after the outdated scan: %+v", d)
	}
	f.prove(orders)
	if d := f.decide(orders); d.State != admin.TableEqual {
		t.Errorf("after a current scan: %+v", d)
	}
}

func TestCascadeRepairedDuringAScanEndsWithIt(t *testing.T) {
	f := newFixture(t)
	f.apply(Event{Table: orders, Cause: event.DriftCascade, AutoRepair: true})
	scan := f.attempt(orders)
	f.apply(Event{Table: orders, Cause: event.DriftCascade, AutoRepair: true, HasKeys: true})
	f.apply(KeysRepaired{Table: orders, UpTo: f.now()})
	f.apply(Compared{Attempt: scan, HasTopic: true})
	if d := f.decide(orders); d.State != admin.TableEqual {
		t.Errorf("%+v, with records %+v", d, f.Records("k"))
	}
}

// Only a TRUNCATE that still needs a scan exempts deletes from their limit.
func TestTruncateIsWeighedOnce(t *testing.T) {
	f := newFixture(t)
	f.apply(Event{Table: orders, Cause: event.DriftTruncate, AutoRepair: true})
	f.withhold(orders, 5000)
	f.apply(ScanNeeded{Table: orders})
	if records := f.Records("k"); len(records) != 1 || records[0].Needs != Nothing {
		t.Errorf("records: %+v", records)
	}
}

// A crash must neither restore a refuted proof nor lift the limit of deletes.
func TestEvidenceAndChargesAreSavedAtOnce(t *testing.T) {
	f := newFixture(t)
	f.list(ListedTable{SinkTable: orders, Topic: "orders"})
	f.prove(orders)
	differ, err := NewChoice(admin.RecoverRequest{Choice: Differ, Exact: true, Tables: []string{orders.Pattern()}}, map[string]Settings{"k": mirror})
	if err != nil {
		t.Fatal(err)
	}
	for _, in := range []Input{differ, Published{Table: orders, Deletes: 1, Charged: 1}} {
		if got := f.apply(in).Save; got != SaveNow {
			t.Errorf("%T: urgency %d", in, got)
		}
	}
}
