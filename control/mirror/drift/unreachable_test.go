package drift

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/event"
)

func TestOnlyAnOperatorClearsUnreachableKeys(t *testing.T) {
	f := newFixture(t)
	f.prove(orders)
	f.apply(Event{Table: orders, Cause: event.DriftCascade, HasKeys: true, AutoRepair: true})
	f.apply(Event{Table: orders, Cause: event.DriftAlter, AutoRepair: true})
	if effect := f.apply(KeysUnreachable{scope(orders), KeysLost}); len(effect.Blocked) != 1 {
		t.Errorf("it logs %v", effect.Blocked)
	}
	f.prove(orders)

	for name, step := range map[string]func(){
		"an audit":  func() { f.prove(orders) },
		"verify":    func() { f.apply(Verified{Scope: scope(), Began: f.now()}) },
		"a restart": func() { f.restart() },
		"a later cascade": func() {
			f.apply(Event{Table: orders, Cause: event.DriftCascade, HasKeys: true, AutoRepair: true})
			f.apply(KeysRepaired{orders, f.now()})
		},
		"an approval": func() {
			f.withhold(orders, 500)
			f.apply(Approved{Scope: scope()})
			f.prove(orders)
		},
	} {
		step()
		f.expect(orders, admin.TableCannotConverge, Nothing)
		state := Describer{Settings: mirror}.Table(f.Of(orders, "orders"))
		records := f.Records("k")
		if len(records) != 1 || records[0].Cause != event.DriftCascade || state.Reason != KeysLost || !strings.HasSuffix(state.Fix, "--choice acknowledge") {
			t.Fatalf("after %s: the state %+v, with the records %+v", name, state, records)
		}
	}

	f.apply(Acknowledged{Scope: scope(), ByOperator: true})
	f.expect(orders, admin.TableUnchecked, Nothing)
	f.prove(orders)
	f.expect(orders, admin.TableEqual, Nothing)
}

func TestUnreachableKeysOfAChangeLog(t *testing.T) {
	f, settings := newFixture(t), Settings{HasTopics: true}
	all := Scope{Sinks: map[string]Settings{"k": settings}, Selects: func(SinkTable) bool { return true }}
	f.apply(Event{Table: orders, Cause: event.DriftTruncate})
	f.apply(Event{Table: items, Cause: event.DriftSkipped})
	f.apply(KeysUnreachable{all, KeysCollide})
	f.apply(Acknowledged{Scope: all}) // that is how verify reports its clean tables
	f.restart()

	records := f.Records("k")
	if len(records) != 1 {
		t.Fatalf("the records are %+v", records)
	}
	shown := Describer{Settings: settings}.Record(f.Ledger, &records[0])
	if !strings.HasSuffix(shown.Detail, KeysCollide) || !strings.HasSuffix(shown.Fix, "--choice acknowledge") {
		t.Errorf("status shows %+v", shown)
	}
	f.apply(Acknowledged{Scope: all, ByOperator: true})
	if records := f.Records("k"); len(records) > 0 {
		t.Errorf("the acknowledgment has left %+v", records)
	}
}
