package drift

import (
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/event"
)

func TestAwaits(t *testing.T) {
	table := SinkTable{Sink: "s", Schema: "shop", Table: "orders"}
	settings := Settings{AutoRepair: true, Mirror: true, HasTopics: true}
	// The nth input of a case has the timestamp n, and a scan begins just before its own.
	second := func(n int64) time.Time { return time.Unix(n, 0) }
	attempt := func(n int64) Attempt {
		return Attempt{Table: table, Began: second(n), Started: second(n), Settings: settings}
	}
	filled := Compared{Attempt: attempt(1)}
	alter := Event{Table: table, Cause: event.DriftAlter, AutoRepair: true}
	cascade := Event{Table: table, Cause: event.DriftCascade, AutoRepair: true, HasKeys: true}
	drop := Event{Table: table, Cause: event.DriftDrop, AutoRepair: true}
	keyless := Refused{Attempt: attempt(2), Problem: NoKeyProblem}
	blockedBy := func(o policy.Obstacle) Input { return Compared{Attempt: attempt(2), Obstacle: o} }
	for name, c := range map[string]struct {
		inputs []Input
		awaits string
		upTo   time.Time
	}{
		"unfilled":          {awaits: AwaitsRepair},
		"during the fill":   {inputs: []Input{Differs{Attempt: attempt(1)}}, awaits: AwaitsRepair},
		"equal":             {inputs: []Input{filled}},
		"after a break":     {inputs: []Input{filled, Broken{}}},
		"altered":           {[]Input{filled, alter}, AwaitsRepair, second(1)},
		"constant cascades": {[]Input{filled, cascade, cascade, cascade, KeysRepaired{table, second(3)}}, AwaitsRepair, second(3)},
		"cascade and ALTER": {[]Input{filled, alter, cascade, cascade, KeysRepaired{table, second(3)}}, AwaitsRepair, second(1)},
		"approval":          {inputs: []Input{alter, blockedBy(policy.DeleteLimit)}, awaits: AwaitsOperator},
		"obstacle":          {inputs: []Input{alter, blockedBy(policy.Oversized)}, awaits: AwaitsOperator},
		"outdated obstacle": {inputs: []Input{alter, blockedBy(policy.Oversized), alter}, awaits: AwaitsRepair},
		"dropped":           {inputs: []Input{drop, blockedBy(policy.DroppedTable)}},
		"keyless":           {inputs: []Input{alter, keyless}},
		"may have a key":    {[]Input{alter, keyless, alter}, AwaitsRepair, second(2)},
	} {
		var l Ledger
		for i, input := range c.inputs {
			Apply(&l, input, second(int64(i+1)))
		}
		got := Describer{Settings: settings}.Table(l.Of(table, ""))
		if got.Awaits != c.awaits || !got.RepairedUpTo.Equal(c.upTo) {
			t.Errorf("%s: want %q and %v, got %+v", name, c.awaits, c.upTo, got)
		}
	}
}
