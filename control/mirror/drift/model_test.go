package drift

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const deleteLimit = 100

var mirror = Settings{AutoRepair: true, Mirror: true, HasTopics: true, Delay: 30 * time.Second}

// flaw is one way in which a topic differs from its table, or may.
type flaw struct {
	step     int   // when it arose; the model orders by steps, never by timestamps
	extra    int64 // keys without a row
	known    bool  // the ledger was told
	keyed    bool  // a cascade whose parent keys are kept
	emptied  bool  // a TRUNCATE
	foreign  bool  // another producer's keys
	unmasked bool  // the messages predate a column rule
	what     string
}

// modelTable is the truth about a table.
type modelTable struct {
	SinkTable
	flaws []flaw

	hidden, seenHidden bool // from the account
	start, seenStart   int64
	end, shortfall     int64
	shortened          bool // since the last observation
	acknowledged       bool
	unreachable        bool // a consumer may keep removed rows

	keyless, dropped, excluded bool
	hasDefinition              bool // of a dropped table, so its keys can be counted
	contested                  bool // a peer with a current claim has overwritten rows
	rule                       int
	configured                 int // the step at which its settings last changed

	granted int64 // the keys of an unused approval, or -1
	charged []DeleteCount
}

// pendingScan is a comparison whose result has not been reported.
type pendingScan struct {
	Attempt
	table     *modelTable
	step      int
	restarted bool // verify notices that, and reports only differences
}

// world drives a ledger as a process, a source, a broker and an operator would.
type world struct {
	t    *testing.T
	rand *rand.Rand
	log  []note
	sent map[reflect.Type]bool
	step int

	wall    time.Time
	uptime  time.Duration
	elapsed time.Duration // true time
	clock   Clock

	ledger   *Ledger
	saved    Ledger
	encodes  bool // after each input, which is slow
	digest   int
	server   int
	rowImage RowImage
	onDrop   Settings // those of the mirror, with either value
	tables   []*modelTable

	scan, verify *pendingScan
	shown        Input // the choice that an operator is about to confirm
}

// note is formatted only after a failure.
type note struct {
	format string
	args   []any
}

func newWorld(t *testing.T, seed uint64, sent map[reflect.Type]bool) *world {
	w := &world{t: t, sent: sent, rand: rand.New(rand.NewPCG(seed, 0)), wall: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), ledger: new(Ledger)}
	for _, name := range []string{"a", "b", "c"} {
		w.tables = append(w.tables, &modelTable{SinkTable: SinkTable{"k", "db", name}, granted: -1, end: 1000})
	}
	w.onDrop = mirror
	w.onDrop.KeepDropped = seed%2 == 0
	w.encodes = seed%10 == 0
	w.notef("seed %d", seed)
	w.startSink()
	return w
}

func (w *world) notef(format string, args ...any) {
	w.step++
	w.log = append(w.log, note{format, args})
}

func (w *world) failf(format string, args ...any) {
	w.t.Helper()
	var lines []string
	for _, n := range w.log {
		lines = append(lines, fmt.Sprintf(n.format, n.args...))
	}
	w.t.Fatalf("%s\n%s", fmt.Sprintf(format, args...), strings.Join(slices.Compact(lines), "\n"))
}

func (w *world) now() time.Time { return w.clock.Timestamp(w.wall, w.uptime) }

func (w *world) pass(d time.Duration) {
	w.wall, w.uptime, w.elapsed = w.wall.Add(d), w.uptime+d, w.elapsed+d
}

// apply saves only what the effect says must be saved.
func (w *world) apply(in Input) Effect {
	w.sent[reflect.TypeOf(in)] = true
	effect := Apply(w.ledger, in, w.now())
	if effect.Save == SaveNow {
		w.save()
	}
	if w.encodes {
		w.checkEncoding(in)
	}
	return effect
}

// save keeps a copy, which is cheaper than to encode each one.
func (w *world) save() {
	w.saved = Ledger{sinks: maps.Clone(w.ledger.sinks), entries: map[SinkTable]*Entry{}}
	for _, r := range w.ledger.Records("") {
		w.saved.records.add(r)
	}
	for _, r := range w.ledger.OutboxRecords("") {
		w.saved.outboxes.add(r)
	}
	w.saved.heldBack = w.ledger.HeldBack("")
	for name, e := range w.ledger.entries {
		w.saved.entries[name] = new(*e)
		w.saved.entries[name].text = nil
	}
}

// checkEncoding is the rule that Encode keeps no outdated text.
func (w *world) checkEncoding(after Input) {
	fresh := world{ledger: w.ledger}
	fresh.save()
	got, err := Encode(w.ledger, w.wall, MaxDocumentBytes)
	want, _ := Encode(&fresh.saved, w.wall, MaxDocumentBytes)
	if err != nil || string(got) != string(want) {
		w.failf("%T has changed an entry without change.edit: %v\ngot  %s\nwant %s", after, err, got, want)
	}
}

func (w *world) view(m *modelTable) *Table { return w.ledger.Of(m.SinkTable, m.Table) }

func (w *world) startSink() {
	w.apply(ServerObserved{Sink: "k", Server: strconv.Itoa(w.server)})
	w.configure()
	w.observe()
}

func (w *world) crash() {
	w.notef("crash")
	var d Document
	data, err := Encode(&w.saved, w.now(), MaxDocumentBytes)
	if err == nil {
		err = json.Unmarshal(data, &d)
	}
	if err != nil {
		w.failf("%v", err)
	}
	w.clock, w.uptime, w.scan = Clock{}, 0, nil
	if w.verify != nil {
		w.verify.restarted = true
	}
	w.clock.Resume(d.Newest())
	if w.ledger, err = Decode(&d, w.now()); err != nil {
		w.failf("%v", err)
	}
	w.startSink()
}

func (w *world) addFlaw(m *modelTable, f flaw) {
	w.notef("%s: %s, %d extra keys", m.Table, f.what, f.extra)
	f.step = w.step
	m.flaws = append(m.flaws, f)
}

func (w *world) stream(m *modelTable) {
	extra := []int64{0, 3, 60, 400}[w.rand.IntN(4)]
	in := Event{Table: m.SinkTable, Cause: event.DriftCascade, AutoRepair: true}
	switch w.rand.IntN(6) {
	case 0:
		in.Cause = event.DriftTruncate
	case 1:
		in.Cause = event.DriftAlter
		if extra == 0 {
			in.Columns = []string{"added"}
		}
	case 2: // a cascade without its keys
	case 3:
		in = Event{Table: SinkTable{Sink: "k"}, Cause: event.DriftSkipped, AutoRepair: true}
	default:
		in.HasKeys = true
	}
	if m.hidden && in.Cause == event.DriftCascade { // its foreign keys are hidden too
		w.addFlaw(m, flaw{extra: extra, what: "unseen cascade", known: m.seenHidden})
		return
	}
	w.addFlaw(m, flaw{extra: extra, known: true, keyed: in.HasKeys, emptied: in.Cause == event.DriftTruncate, what: fmt.Sprint(in.Cause, " keys=", in.HasKeys)})
	w.apply(in)
}

func (w *world) observe() {
	w.notef("observe")
	denied, began := map[SinkTable]Denial{}, w.now()
	var listed []ListedTable
	for _, m := range w.tables {
		if m.dropped || m.excluded {
			continue
		}
		if m.hidden {
			denied[m.SinkTable] = Denial{Problem: "unreadable", Fix: "GRANT"}
		} else {
			listed = append(listed, ListedTable{SinkTable: m.SinkTable, Topic: m.Table})
		}
		if m.hidden || m.seenHidden {
			w.addFlaw(m, flaw{known: true, what: "seen unreadable"})
		}
		m.seenHidden = m.hidden
	}
	w.apply(RowImageObserved{Sink: "k", Began: began, RowImage: w.rowImage})
	w.apply(AccessObserved{Sink: "k", Denied: denied})
	w.apply(Listed{Sink: "k", Began: began, Tables: listed, Settings: mirror, Selection: "s", FirstEpoch: true})
	for _, m := range w.tables {
		if m.isListed() {
			w.observeTopic(m)
		}
	}
}

func (w *world) observeTopic(m *modelTable) {
	if m.start != m.seenStart || m.shortened {
		w.addFlaw(m, flaw{known: true, what: "seen a lost message"})
	}
	m.seenStart = m.start
	m.shortened = false
	w.apply(TopicObserved{Topic: m.Table, Tables: []SinkTable{m.SinkTable}, Settings: mirror, Exists: true, Began: w.now(), Start: m.start, End: m.end, Shortfall: m.shortfall})
}

func (w *world) attempt(m *modelTable) *pendingScan {
	return &pendingScan{table: m, step: w.step, Table: m.SinkTable, Topic: m.Table, Started: w.now(), Began: w.now(), Settings: mirror}
}

// work begins or does what Decide asks for, and reports whether there was anything.
func (w *world) work(m *modelTable) bool {
	switch d := Decide(w.view(m), mirror); {
	case w.repairKeys(m):
	case d.Work == Scan && !d.At.After(w.now()) && w.scan == nil:
		w.observeTopic(m)
		w.notef("%s: scan begins", m.Table)
		w.scan = w.attempt(m)
		w.scan.ReadOnly = d.ReadOnly
	default:
		return false
	}
	return true
}

func (w *world) repairKeys(m *modelTable) bool {
	keyed := func(f flaw) bool { return f.keyed }
	if !slices.ContainsFunc(m.flaws, keyed) && Decide(w.view(m), mirror).Work != Keys {
		return false
	}
	if m.hidden || w.rand.IntN(4) == 0 {
		w.notef("%s: the keys are lost", m.Table)
		for i := range m.flaws {
			m.flaws[i].keyed = false
		}
		w.apply(ScanNeeded{m.SinkTable})
		return true
	}
	if w.rand.IntN(10) == 0 {
		w.notef("%s: the topic has lost keys", m.Table)
		w.apply(KeysUnreachable{scope(m.SinkTable), KeysLost})
		m.unreachable = w.view(m).Unreachable() != ""
	}
	w.notef("%s: keys repaired", m.Table)
	m.flaws = slices.DeleteFunc(m.flaws, keyed)
	if w.rand.IntN(5) == 0 && !m.keyless && !m.dropped {
		w.addFlaw(m, flaw{known: true, extra: 150, what: "keys differ"})
		w.apply(KeysDiffer{Table: m.SinkTable, Topic: m.Table, Settings: mirror, Problem: "extra keys", Obstacle: policy.DeleteLimit, Blocked: 150, DeletesWaiting: 150})
	}
	w.apply(KeysRepaired{m.SinkTable, w.now()})
	return true
}

// seen returns what a scan has found.
func (s *pendingScan) seen() (extra int64, emptied bool) {
	for _, f := range s.table.flaws {
		if f.step <= s.step {
			extra += f.extra
		}
		emptied = emptied || f.emptied
	}
	return extra, emptied
}

func (s *pendingScan) removeFlaws() {
	s.table.flaws = slices.DeleteFunc(s.table.flaws, func(f flaw) bool { return f.step <= s.step })
}

func (w *world) finishScan(mayFail bool) {
	s := w.scan
	if w.scan = nil; s == nil {
		return
	}
	m := s.table
	if m.hidden || mayFail && w.rand.IntN(5) == 0 {
		w.notef("%s: scan fails", m.Table)
		w.observe()
		w.apply(Failed{Attempt: s.Attempt, Problem: "broken"})
		return
	}
	result := Compared{Attempt: s.Attempt, HasTopic: true}
	if m.configured > s.step { // it has found nothing under the old settings
		w.notef("%s: outdated scan ends", m.Table)
		w.apply(result)
		return
	}
	if w.finishWithoutRepair(s) {
		return
	}
	extra, emptied := s.seen()
	if extra > 0 {
		w.apply(Differs{Attempt: s.Attempt, Problem: "extra keys"})
	}
	t := w.view(m)
	facts := policy.Table{Mirror: true, Tombstones: true, Approved: t.Approved(), ShownDeletes: t.Waiting(),
		AllowedDeletes: deleteLimit - t.RecentDeletes(w.now()), Emptied: t.HasPendingRemoval()}
	if !facts.Approved {
		facts.WaitingDeletes = t.Waiting()
	}
	decision := policy.Decide(facts, []policy.Counted{{Remove: true, Last: policy.Orphan, Keys: extra}})[0]
	w.notef("%s: scan ends with %d extra keys: %+v", m.Table, extra, decision)
	if extra > 0 && decision.Action == policy.Ask {
		result.Verdict, result.DeletesWaiting = Verdict{Problem: "extra keys", Obstacle: decision.Obstacle, Blocked: extra}, extra
		for i := range m.flaws {
			m.flaws[i].known = m.flaws[i].known || m.flaws[i].step <= s.step
		}
	} else {
		w.checkRight(m, extra, emptied)
		published := Published{Table: m.SinkTable, Deletes: extra}
		if decision.Charged {
			published.Charged = extra
		}
		w.apply(published)
		s.removeFlaws()
	}
	w.apply(result)
}

// checkRight is the rule that nothing is deleted without a right.
func (w *world) checkRight(m *modelTable, keys int64, emptied bool) {
	allowed := int64(deleteLimit)
	for _, c := range m.charged {
		if w.elapsed-c.Until.Sub(time.Time{}) < 22*time.Hour { // the wall clock may jump ahead a little
			allowed -= c.Keys
		}
	}
	switch {
	case keys == 0 || emptied:
	case m.granted >= 0 && keys <= m.granted+deleteLimit:
		m.granted = -1
	case keys <= allowed:
		m.charged = append(m.charged, DeleteCount{time.Time{}.Add(w.elapsed), keys})
	default:
		w.failf("%s: %d keys were deleted; %d are allowed, and %d approved", m.Table, keys, allowed, m.granted)
	}
}

// show lists what waits, as recover does before it asks.
func (w *world) show(choice string) {
	upTo, deletes := time.Unix(0, 0), map[[2]string]int64{}
	for _, r := range w.ledger.Records("k") {
		upTo = later(upTo, r.Last)
		if r.needsApproval() {
			deletes[[2]string{"k", r.Name()}] += r.Waiting
		}
	}
	w.shown = Approved{Sinks: map[string]Settings{"k": w.onDrop}, Selects: scope().Selects, Shown: deletes, Named: w.rand.IntN(2) == 0}
	if choice == Acknowledge {
		ofMirror := scope()
		ofMirror.Selects = func(t SinkTable) bool { return t.Sink == "k" }
		w.shown = Acknowledged{Scope: ofMirror, UpTo: upTo, ByOperator: true}
	}
	w.notef("shown for %s: %v", choice, deletes)
}

func (w *world) confirm() {
	if w.shown == nil {
		return
	}
	w.notef("confirmed: %T", w.shown)
	for _, m := range w.tables {
		switch in := w.shown.(type) {
		case Approved:
			if keys, shown := in.Shown[[2]string{"k", m.Name()}]; shown {
				m.granted, m.charged = max(m.granted, keys), nil
			}
		case Acknowledged:
			m.acknowledged = m.acknowledged || w.view(m).hadRecordsAt(in.UpTo)
			m.unreachable = m.unreachable && !w.view(m).hadRecordsAt(in.UpTo)
		}
	}
	kept := slices.DeleteFunc(slices.Clone(w.tables), func(m *modelTable) bool { return Decide(w.view(m), w.onDrop).State != admin.TableKept })
	w.apply(w.shown)
	for _, m := range kept {
		if in, ok := w.shown.(Approved); ok && !in.Named && w.view(m).Approved() {
			w.failf("%s: an approval without tables covers its kept keys", m.Table)
		}
	}
	w.shown = nil
}

func (w *world) beginVerify(m *modelTable) {
	if w.verify == nil && m.isListed() && !m.keyless {
		w.notef("%s: verify begins", m.Table)
		w.verify = w.attempt(m)
	}
}

// finishVerify reports a result, which may be older than a crash or a reload.
func (w *world) finishVerify(repair bool) {
	s := w.verify
	if w.verify = nil; s == nil {
		return
	}
	m := s.table
	switch extra, _ := s.seen(); {
	case !m.isListed():
	case extra > 0 && !repair:
		w.observe()
		w.addFlaw(m, flaw{known: true, what: "verify differs"})
		before := Decide(w.view(m), mirror)
		w.apply(Refuted{scope(m.SinkTable), s.Began})
		if after := Decide(w.view(m), mirror); after.repairs() && !before.repairs() {
			w.failf("%s: a failed verify has started a repair", m.Table)
		}
	case !s.restarted:
		w.notef("%s: verify is clean", m.Table)
		s.removeFlaws()
		w.apply(Verified{scope(m.SinkTable), s.Began})
	}
}

func (d Decision) repairs() bool { return d.Work == Scan && !d.ReadOnly }

// checkEvidence is the rule that no table is equal against known evidence.
func (w *world) checkEvidence() {
	for _, m := range w.tables {
		w.checkKept(m)
		d := Decide(w.view(m), mirror)
		if i := slices.IndexFunc(m.flaws, func(f flaw) bool { return f.known }); i >= 0 && d.State == admin.TableEqual {
			w.failf("%s is equal despite %+v: %+v", m.Table, m.flaws[i], w.view(m))
		}
		m.unreachable = m.unreachable && !m.excluded && !m.dropped
		if m.unreachable && d.State == admin.TableEqual {
			w.failf("%s is equal despite unreachable keys: %+v", m.Table, w.view(m))
		}
	}
}

func (w *world) randomStep() {
	m := w.tables[w.rand.IntN(len(w.tables))]
	if m.excluded {
		w.toggleExclusion(m)
		return
	}
	switch n := w.rand.IntN(118); {
	case n >= 100:
		w.rareStep(m)
	case m.dropped && n < 16:
		w.create(m)
	case n < 16:
		w.stream(m)
	case n < 40:
		w.work(m)
	case n < 56:
		w.finishScan(true)
	case n < 68:
		w.pass([]time.Duration{time.Millisecond, 20 * time.Second, 2 * time.Minute}[w.rand.IntN(3)])
	case n < 71:
		w.notef("the clock steps")
		w.wall = w.wall.Add([]time.Duration{-48 * time.Hour, -time.Minute, time.Minute}[w.rand.IntN(3)])
	case n < 75:
		w.crash()
	case n < 77:
		w.save()
	case n < 78:
		w.digest = 1 - w.digest
		for _, m := range w.tables {
			w.addFlaw(m, flaw{known: true, what: "other settings"})
			m.configured = w.step
		}
		w.startSink()
	case n < 80:
		w.notef("%s: hidden is now %v", m.Table, !m.hidden)
		m.hidden = !m.hidden && !m.dropped
	case n < 82:
		m.start++
		w.addFlaw(m, flaw{what: "trimmed"})
	case n < 84:
		w.addFlaw(m, flaw{what: "unlogged", extra: 70})
	case n < 88:
		w.observe()
		w.apply(Swept{Sink: "k", Settings: mirror})
	case n < 91:
		w.show([]string{ApproveDelete, ApproveDelete, ApproveDelete, Acknowledge}[w.rand.IntN(4)])
	case n < 94:
		w.confirm()
	case n < 97:
		w.beginVerify(m)
	default:
		w.finishVerify(false)
	}
}

// quiesce does all work, without new events.
func (w *world) quiesce() {
	for range 3 {
		w.pass(25 * time.Hour)
		w.observe()
		for _, m := range w.tables {
			for w.finishScan(false); w.work(m); {
				if w.finishScan(false); w.step > 10_000 {
					w.failf("%s: the work does not end", m.Table)
				}
			}
		}
		w.apply(Swept{Sink: "k", Settings: mirror})
		w.checkEvidence()
	}
}

// checkConvergence is the rule that each table ends equal, or with a fix that makes it so.
func (w *world) checkConvergence() {
	w.finishVerify(false)
	for _, m := range w.tables {
		if m.excluded {
			w.toggleExclusion(m)
		}
		if m.dropped {
			w.create(m)
		}
	}
	w.quiesce()
	for range 8 { // a table can need each of the fixes
		for _, m := range w.tables {
			switch d := Decide(w.view(m), mirror); {
			case d.State == admin.TableEqual:
				continue
			case d.Fix.Change == "GRANT":
				m.hidden = false
			case d.Fix == remedies[policy.PeerRows].Fix:
				m.contested = false // nothing tells the ledger
			case d.Fix.Change == "add a key":
				w.toggleKey(m)
			case strings.HasPrefix(d.Fix.Change, "FULL"):
				w.rowImage = RowImage{}
			case d.Reason == KeysLost:
				w.show(Acknowledge)
				w.confirm()
			case d.Fix.Choice == Adopt:
				w.apply(Adopted{Scope: scope(m.SinkTable)})
			case d.Fix.Choice == ApproveDelete:
				w.show(ApproveDelete)
				w.confirm()
			case d.Fix.Command == repairCommand, d.Reason != "" && m.acknowledged && d.State == admin.TableUnchecked:
				if m.keyless { // verify refuses, and names this fix
					w.toggleKey(m)
				}
				w.beginVerify(m)
				w.finishVerify(true)
			default:
				w.failf("%s has no way out of %+v: %+v", m.Table, d, w.view(m))
			}
			w.quiesce()
		}
	}
	for _, m := range w.tables {
		if d := Decide(w.view(m), mirror); d.State != admin.TableEqual || d.Work != Nothing {
			w.failf("%s ends with %+v: %+v", m.Table, d, w.view(m))
		}
	}
	if records := w.ledger.Records(""); len(records) > 0 {
		w.failf("records remain: %+v", records)
	}
}

// TestModel checks the three rules in doc.go against a model that knows how each topic of one
// mirror really differs. It runs BINLOGMQ_MODEL_SEEDS seeds; see testenv.Seeds.
func TestModel(t *testing.T) {
	const fullSeeds = 1000
	first, count := testenv.Seeds(t, "BINLOGMQ_MODEL_SEEDS", testenv.ByTier[uint64](300, fullSeeds))
	declared := countInputs(t)
	sent := map[reflect.Type]bool{}
	for n := range max(count, fullSeeds) {
		if n >= count && len(sent) == declared { // a short run continues until it has sent each kind of input
			break
		}
		seed := first + n
		w := newWorld(t, seed, sent)
		w.apply(OutboxGap{Outbox: SinkTable{Sink: "events", Schema: "shop", Table: "outbox"}, Cause: event.DriftSkipped})
		w.apply(HeldBack{Sink: "events", Schema: "shop", Table: "cards_bak", Reason: "a copy"})
		w.apply(HeldBackRows{Table: SinkTable{Sink: "events", Schema: "shop", Table: "cards_bak"}})
		for range 20 + seed%200 {
			w.randomStep()
			w.checkEvidence()
		}
		w.checkConvergence()
		if len(w.ledger.OutboxRecords("")) != 1 {
			w.failf("the record of an outbox has ended without an operator")
		}
		if len(w.ledger.HeldBack("")) != 1 {
			w.failf("the record of a held-back table has ended")
		}
	}
	if len(sent) != declared {
		t.Errorf("the model sent only %d of %d kinds of input: %v", len(sent), declared, sent)
	}
}

// countInputs counts the types in the package that implement Input.
func countInputs(t *testing.T) (count int) {
	files, _ := filepath.Glob("*.go") // the pattern is valid
	for _, name := range files {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasSuffix(name, "_test.go") {
			count += strings.Count(string(source), ") apply(c *change)")
		}
	}
	return count
}
