package drift

import (
	"testing"

	"github.com/binlogmq/binlogmq/event"
)

func TestKeylessTableNeedsAPersonOnlyIfItMissedChanges(t *testing.T) {
	for name, c := range map[string]struct {
		cause             event.DriftCause
		hasTopic, keyless bool
	}{
		"renamed":                        {event.DriftRename, true, true},
		"cascade into published rows":    {event.DriftCascade, true, false},
		"cascade into an empty table":    {event.DriftCascade, false, true},
		"its first rows may be in a gap": {event.DriftSkipped, false, false},
	} {
		f := newFixture(t)
		f.apply(TopicObserved{Topic: "orders", Tables: []SinkTable{orders}, Settings: mirror, Exists: c.hasTopic})
		f.apply(Event{Table: orders, Cause: c.cause, AutoRepair: true})
		f.apply(Refused{Attempt: f.attempt(orders), Problem: NoKeyProblem, Fix: "add a key"})
		if got := (Describer{Settings: mirror}).Table(f.Of(orders, "orders")); got.Keyless != c.keyless {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
