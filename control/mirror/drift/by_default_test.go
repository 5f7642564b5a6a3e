package drift

import (
	"slices"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/event"
)

var (
	byDefault = Settings{ByDefault: true, HasTopics: true, Delay: time.Second}

	newCascade  = Event{Table: orders, Cause: event.DriftCascade, ByDefault: true, HasKeys: true}
	newTruncate = Event{Table: orders, Cause: event.DriftTruncate, ByDefault: true}
)

func (f *fixture) defaultAttempt(table SinkTable) Attempt {
	a := f.attempt(table)
	a.Settings = byDefault
	return a
}

// expectDefault checks what remains of the one table, also after a restart: "nothing", "keys", "a scan" or "an operator".
func (f *fixture) expectDefault(when, want string) {
	f.t.Helper()
	for range 2 {
		t, got := f.Of(orders, "orders"), "nothing"
		switch scans := Decide(t, byDefault).Work == Scan; {
		case scans != f.AwaitsDefaultScan("k"):
			got = "a scan that nobody starts"
		case scans:
			got = "a scan"
		case slices.ContainsFunc(t.Records, func(r Record) bool { return r.ByDefault }):
			got = "keys"
		case len(t.Records) > 0:
			got = "an operator"
		}
		if got != want || t.Obstacle != "" || t.Waiting() > 0 || len(f.Unrepaired("k", byDefault)) > 0 {
			f.t.Fatalf("%s: the table waits for %s, want %s: %+v", when, got, want, t)
		}
		if len(t.Records) > 0 {
			f.restart()
		}
	}
}

func TestDefaultRepairsTakeOnlyTheirCauses(t *testing.T) {
	for cause, want := range map[event.DriftCause]string{
		event.DriftCascade: "a scan", event.DriftTruncate: "a scan", event.DriftPartitionDrop: "a scan",
		event.DriftDrop: "an operator", event.DriftRename: "an operator", event.DriftExchange: "an operator", event.DriftSkipped: "an operator",
	} {
		f := newFixture(t)
		f.apply(Event{Table: orders, Cause: cause, ByDefault: true})
		f.expectDefault(string(cause), want)
	}
}

func TestDefaultRepairsStartNoOtherScan(t *testing.T) {
	f := newFixture(t)
	f.prove(orders) // under an earlier auto_repair
	f.apply(Tick{Sink: "k", Settings: Settings{Every: time.Nanosecond}})
	f.apply(Tick{Sink: "k", Settings: Settings{Every: time.Nanosecond}})
	f.apply(Broken{Reason: "a failover"})
	f.apply(Rewound{orders})
	f.expectDefault("after incidents", "nothing")
	if f.HasWorkBefore("k", byDefault, f.now()) {
		t.Error("run --once waits")
	}
}

func TestDefaultRepairOfKeys(t *testing.T) {
	f := newFixture(t)
	f.apply(newCascade)
	f.expectDefault("a cascade", "keys")
	f.apply(KeysRepaired{Table: orders, UpTo: f.now()})
	f.expectDefault("its repair", "nothing")

	f.apply(newCascade)
	f.apply(ScanNeeded{orders})
	f.apply(KeysRepaired{Table: orders, UpTo: f.now()})
	f.expectDefault("keys that do not suffice", "a scan")
	scan := ScannedByDefault{Attempt: f.defaultAttempt(orders)}
	f.apply(newCascade)
	f.apply(scan)
	f.expectDefault("a cascade during the scan", "keys")
}

func TestOldCascadesOutlastDefaultRepairs(t *testing.T) {
	f := newFixture(t)
	f.apply(Event{Table: orders, Cause: event.DriftCascade})
	f.expectDefault("an upgrade", "an operator")
	f.apply(newCascade)
	f.apply(KeysRepaired{Table: orders, UpTo: f.now()})
	f.apply(newTruncate)
	f.apply(ScannedByDefault{Attempt: f.defaultAttempt(orders)})
	f.expectDefault("later repairs", "an operator")

	shown := f.now()
	f.apply(newCascade)
	f.apply(Acknowledged{Sinks: map[string]Settings{"k": byDefault}, Selects: func(SinkTable) bool { return true }, UpTo: shown})
	f.expectDefault("an acknowledgment under steady cascades", "a scan")
	f.apply(ScannedByDefault{Attempt: f.defaultAttempt(orders)})
	f.expectDefault("that scan", "nothing")
}

func TestUnfinishedDefaultRepairsLeaveTheirRecord(t *testing.T) {
	thrice := func(in Input) []Input { return slices.Repeat([]Input{in}, MaxFailures) }
	sink := SinkTable{Sink: "k"}
	for name, results := range map[string]func(f *fixture) []Input{
		"lost messages": func(f *fixture) []Input {
			a := f.defaultAttempt(orders)
			return []Input{Differs{Attempt: a}, ScannedByDefault{Attempt: a, Problem: TopicIncomplete}}
		},
		"no key":          func(f *fixture) []Input { return []Input{Refused{Attempt: f.defaultAttempt(orders)}} },
		"no table":        func(f *fixture) []Input { return []Input{Gone{Attempt: f.defaultAttempt(orders), HasTopic: true}} },
		"failures":        func(f *fixture) []Input { return thrice(Failed{Attempt: f.defaultAttempt(orders)}) },
		"no list":         func(f *fixture) []Input { return []Input{Refused{Attempt: f.defaultAttempt(sink)}} },
		"failed listings": func(f *fixture) []Input { return thrice(Failed{Attempt: f.defaultAttempt(sink)}) },
	} {
		f := newFixture(t)
		f.apply(newTruncate)
		f.apply(newCascade)
		for _, in := range results(f) {
			f.apply(in)
		}
		f.apply(KeysRepaired{Table: orders, UpTo: f.now()})
		f.expectDefault(name, "an operator")
		if records := f.Records("k"); len(records) != 2 || f.CannotList("k") {
			t.Errorf("%s: %+v", name, records)
		}
		f.apply(newTruncate)
		f.expectDefault(name+", and another TRUNCATE", "a scan")
	}

	f := newFixture(t)
	f.apply(newCascade)
	f.apply(KeysDiffer{Table: orders, Settings: byDefault, Obstacle: policy.DeleteLimit, DeletesWaiting: 500})
	f.apply(KeysRepaired{Table: orders, UpTo: f.now()})
	f.expectDefault("too many deletes", "an operator")
}

func TestRequestedRepairOverridesTheDefault(t *testing.T) {
	f := newFixture(t)
	f.apply(newTruncate)
	f.apply(Event{Table: orders, Cause: event.DriftLostPosition, Requested: true})
	f.apply(Refused{Attempt: f.defaultAttempt(orders), Problem: NoKeyProblem})
	if len(f.Unrepaired("k", byDefault)) != 1 {
		t.Errorf("its failure is not reported: %+v", f.Of(orders, ""))
	}
}
