package drift

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/event"
)

func (m *modelTable) isListed() bool { return !m.hidden && !m.dropped && !m.excluded }

func appliesByName(r Rule, t SinkTable) bool { return r.Tables == t.Table }

func (w *world) configure() {
	in := Configured{Sink: "k", Mirror: true, Base: strconv.Itoa(w.digest), MayApply: appliesByName}
	in.Digest = in.Base
	var selected []SinkTable
	for _, m := range w.tables {
		in.Rules = append(in.Rules, Rule{Tables: m.Table, Hash: strconv.Itoa(m.rule)})
		in.Digest += strconv.Itoa(m.rule)
		if !m.excluded {
			selected = append(selected, m.SinkTable)
		}
	}
	in.ColumnRules = in.Rules
	in.Selects = func(t SinkTable, _ bool) bool { return slices.Contains(selected, t) }
	w.apply(in)
}

// reconfigure is a reload that concerns one table. No listing follows it.
func (w *world) reconfigure(m *modelTable, what string) {
	w.addFlaw(m, flaw{known: true, what: what})
	m.configured = w.step
	w.configure()
}

func (w *world) toggleExclusion(m *modelTable) {
	m.excluded = !m.excluded
	m.forgetRules()
	m.seenHidden = false
	w.reconfigure(m, fmt.Sprint("excluded=", m.excluded))
}

func (w *world) toggleKey(m *modelTable) {
	m.keyless = !m.keyless
	w.event(m, event.DriftKeyChange)
}

func (w *world) event(m *modelTable, cause event.DriftCause) {
	w.addFlaw(m, flaw{known: true, what: string(cause)})
	w.apply(Event{Table: m.SinkTable, Cause: cause, AutoRepair: true})
}

func (w *world) create(m *modelTable) {
	m.dropped = false
	if w.rand.IntN(2) == 0 {
		w.event(m, event.DriftRename)
		return
	}
	w.notef("%s: created", m.Table)
	w.apply(Created{Table: m.SinkTable, IsNew: true})
}

// rareStep has the events that would otherwise keep all tables from ever being equal.
func (w *world) rareStep(m *modelTable) {
	if m.dropped && w.rand.IntN(4) == 0 {
		w.changeRule(m)
	}
	if !m.isListed() {
		return
	}
	switch w.rand.IntN(19) {
	case 0, 16:
		m.dropped = true
		m.seenHidden = false
		m.hasDefinition = !m.keyless && w.rand.IntN(3) > 0
		w.addFlaw(m, flaw{known: true, what: "drop"})
		in := Event{Table: m.SinkTable, Cause: event.DriftDrop, AutoRepair: true}
		if m.hasDefinition {
			in.Definition = "{}"
		}
		w.apply(in)
	case 1:
		w.toggleKey(m)
	case 2:
		w.toggleExclusion(m)
	case 3:
		w.changeRule(m)
	case 4:
		w.addFlaw(m, flaw{known: true, what: "rewound"})
		w.apply(Rewound{m.SinkTable})
	case 18:
		w.addFlaw(m, flaw{known: true, what: "moved row"})
		w.apply(Unsearched{m.SinkTable})
	case 5, 6:
		w.addFlaw(m, flaw{known: true, what: "partial row"})
		w.apply(PartialRowPublished{Table: m.SinkTable})
	case 7:
		w.notef("the server logs partial rows")
		w.rowImage = RowImage{Value: "MINIMAL", Fix: "FULL"}
	case 8:
		w.addFlaw(m, flaw{what: "shortened"})
		m.shortened = true
		m.shortfall++
		m.end -= w.rand.Int64N(2)
	case 9:
		w.notef("%s: rows come back", m.Table)
		for i := range m.flaws {
			m.flaws[i].extra /= 5
		}
		w.apply(RowsPublished{Table: m.SinkTable})
	case 10:
		w.notef("an audit may begin")
		w.apply(Tick{Sink: "k", Settings: Settings{Every: time.Minute}})
	case 11:
		w.notef("%s: other limits", m.Table)
		w.apply(BasisChanged{m.SinkTable})
	case 12:
		w.addFlaw(m, flaw{foreign: true, what: "keys of another producer"})
	case 13:
		w.replaceSink()
	case 14:
		w.breakStream(m, Broken{Sink: "k", Reason: "reset"})
	case 15:
		w.server++
		w.breakStream(m, ServerObserved{Sink: "k", Server: strconv.Itoa(w.server)})
	case 17:
		w.notef("%s: a peer overwrites rows", m.Table)
		m.contested = true
	}
}

// breakStream is an incident that leaves extra keys of one table, and no word of which.
func (w *world) breakStream(hit *modelTable, in Input) {
	w.addFlaw(hit, flaw{known: true, extra: 60, what: "lost rows"})
	for _, m := range w.tables {
		w.addFlaw(m, flaw{known: true, what: "a break"})
		m.configured = w.step
	}
	w.apply(in)
}

// replaceSink removes the sink with its state, and adds it again.
func (w *world) replaceSink() {
	w.notef("the sink is replaced")
	w.apply(Forgotten{"k"})
	w.scan = nil
	for _, m := range w.tables {
		m.charged = nil
		m.unreachable = false
		m.forgetRules()
	}
	w.startSink()
}

// finishWithoutRepair reports whether a scan ends before the policy weighs any deletes.
func (w *world) finishWithoutRepair(s *pendingScan) bool {
	m := s.table
	extra, _ := s.seen()
	foreign := slices.IndexFunc(m.flaws, func(f flaw) bool { return f.foreign && f.step <= s.step })
	switch {
	case m.dropped && m.hasDefinition && w.view(m).Has(event.DriftDrop):
		result := Compared{Attempt: s.Attempt, HasTopic: true, Dropped: true}
		if w.view(m).Approved() {
			s.removeFlaws()
		} else {
			result.Verdict = Verdict{Problem: "extra keys", Obstacle: policy.DroppedTable, Blocked: 5}
			result.DeletesWaiting = 5
		}
		w.notef("%s: the scan leaves %d keys of a dropped table", m.Table, result.Blocked)
		w.apply(result)
	case m.dropped:
		w.notef("%s: the scan finds no table", m.Table)
		w.apply(Gone{Attempt: s.Attempt, HasTopic: true})
	case m.keyless:
		w.notef("%s: the scan is refused", m.Table)
		w.apply(Refused{Attempt: s.Attempt, Problem: NoKeyProblem, Fix: "add a key"})
	case s.ReadOnly && (extra > 0 || foreign >= 0):
		w.notef("%s: the read-only scan finds differences", m.Table)
		w.apply(Differs{Attempt: s.Attempt})
	case m.contested && !s.ReadOnly:
		w.notef("%s: the scan finds rows of a peer", m.Table)
		w.apply(Compared{Attempt: s.Attempt, HasTopic: true, Problem: "stale", Obstacle: policy.PeerRows, Blocked: 3})
	case foreign >= 0 && !w.view(m).Others.Adopted:
		w.notef("%s: the scan finds keys to adopt", m.Table)
		m.flaws[foreign].known = true
		w.apply(Compared{Attempt: s.Attempt, HasTopic: true, Problem: "other keys", Obstacle: policy.SilentProducer, Others: OtherKeys{Keys: 2, Adoptable: 2}})
	default:
		m.flaws = slices.DeleteFunc(m.flaws, func(f flaw) bool { return f.foreign && f.step <= s.step })
		return false
	}
	return true
}

func (w *world) changeRule(m *modelTable) {
	m.rule = 1 - m.rule
	w.addFlaw(m, flaw{known: true, unmasked: w.ledger.entries[m.SinkTable] != nil, what: "unmasked values"})
	w.reconfigure(m, "another rule")
}

// forgetRules is for a table whose topic has left the sink's care.
func (m *modelTable) forgetRules() {
	for i := range m.flaws {
		m.flaws[i].unmasked = false
	}
}

// checkKept is the rule that on_drop: keep only silences dropped tables whose messages obey the column rules.
func (w *world) checkKept(m *modelTable) {
	keep, t := mirror, w.view(m)
	keep.KeepDropped = true
	asked, kept := Decide(t, mirror), Decide(t, keep)
	unmasked := slices.ContainsFunc(m.flaws, func(f flaw) bool { return f.unmasked })
	hasOnlyKeys := m.dropped && t.Obstacle == policy.DroppedTable && t.Has(event.DriftDrop) && !t.Approved() && m.configured == 0
	switch {
	case asked.Work != kept.Work || kept.State != asked.State && kept.State != admin.TableKept:
		w.failf("%s: on_drop turns %+v into %+v", m.Table, asked, kept)
	case kept.State == admin.TableKept && (!m.dropped || unmasked && !m.acknowledged):
		w.failf("%s is kept: %+v", m.Table, t)
	case hasOnlyKeys && kept.State != admin.TableKept:
		w.failf("%s is not kept: %+v", m.Table, t)
	}
}
