package recovery

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// The names of the choices, in the order in which they are offered.
const (
	Retry        = "retry"
	TakeOver     = "take-over"
	StartNew     = "start-new"
	Reconciled   = "reconcile"
	ReloadSchema = "reload-schema"
	Reset        = "reset"
	Continue     = "continue"
	Skip         = "skip"
	Snapshot     = "snapshot"
	FromEarliest = "earliest"
	FromLatest   = "latest"
	CancelRewind = "cancel-rewind"
	Discard      = "discard"
	Forget       = "forget"
)

// Names lists all choices.
var Names = []string{Retry, TakeOver, StartNew, Reconciled, ReloadSchema, Reset, Continue, Skip, Snapshot, FromEarliest, FromLatest, CancelRewind, Discard, Forget, drift.Acknowledge, drift.ApproveDelete, drift.Adopt}

// CheckName refuses the name of a choice that no request may have. "" only lists the choices.
func CheckName(choice string) error {
	if choice == "" || drift.IsChoice(choice) || slices.Contains(Names, choice) {
		return nil
	}
	return errcode.ControlChoiceInvalid.Errorf("%w: there is no choice %.64q", admin.ErrOrder, choice).WithFixf("choose one of: %s", strings.Join(Names, ", "))
}

// Choice is one way to end a failure.
type Choice struct {
	admin.Choice
	Write     Write
	Skips     bool // Write depends on the extent of the failing transaction; see Editor.Skip
	Moves     bool // Write is valid only if the facts have both ends of the binlog
	Exclusive bool // no reader of the destination may run
	Preferred bool // for this failure, it loses less than the usual recommendation
	Unadvised bool // for this failure, another choice makes the topics converge
}

// FailureID identifies a failure by its subject, cause and position.
func FailureID(f state.Failure) string {
	return fmt.Sprintf("%.6x", sha256.Sum256(fmt.Appendf(nil, "%s %s %s", f.Client, f.Code, f.Transaction)))
}

// Affected returns the subscriptions that a failure has stopped.
func (e Editor) Affected(f state.Failure) []*subscription {
	p := e.p
	if f.Client != "" {
		return []*subscription{p.Find(f.Client)}
	}
	running := func(s *subscription) bool { return s.Role == state.Active || s.Role == state.Client && s.Attached }
	switch kind := f.Code.Kind(); {
	case kind == errcode.KindPurge:
		if lost := p.all(func(s *subscription) bool { return running(s) && s.HasPosition() && p.loss(s) != nil }); len(lost) > 0 {
			return lost
		}
	case kind == errcode.KindOtherBinlog, kind == errcode.KindNoCursor, kind == errcode.KindSnapshotState, f.Code == errcode.StateRolledBack:
		return p.Subscriptions
	case f.Reading:
		// A detached sink that is past the transaction does not need this reader.
		needs := func(s *subscription) bool {
			return s.Attached || !s.HasPosition() || !Passed(s.Record.Cursor.Position, f.Transaction)
		}
		if waiting := p.all(func(s *subscription) bool { return running(s) && needs(s) }); len(waiting) > 0 {
			return waiting
		}
	}
	return p.all(running)
}

// Update returns the failure that takes the place of f, if everything that f has
// stopped has lost its position since.
func (e Editor) Update(f state.Failure) state.Failure {
	var lost error
	for _, s := range e.Affected(f) {
		if !s.HasPosition() || s.Rewind != nil {
			continue
		}
		err := e.p.facts.Positions[s.ID.Client]
		if !PositionLost(err) {
			return f
		}
		// The cure earliest must suit all. Another code would widen a purge to every subscription.
		stillApplies := errcode.Of(lost) == f.Code && errcode.CureOf(lost) != errcode.Earliest
		replaces := errcode.CureOf(err) != errcode.Earliest && !stillApplies
		if lost == nil || replaces {
			lost = err
		}
	}
	cure := errcode.CureOf(lost)
	if errcode.Of(lost) == f.Code && cure == errcode.Continue { // an earlier release may have saved f
		f.Cure = errcode.Continue
	}
	same := errcode.Of(lost) == f.Code && (cure == f.Cure || f.Code.Kind() != errcode.KindPurge)
	if lost == nil || same || f.Code.Kind() == errcode.KindConflict {
		return f
	}
	return NewFailure(f.Client, lost, f.Since)
}

// Choices returns the ways to end a failure, safest first. If sink is not "", they
// change only that sink, as far as possible.
func (e Editor) Choices(f state.Failure, sink string) []Choice {
	c := &chooser{Editor: e, failure: f, subs: e.Affected(f)}
	if sink != "" {
		c.subs = slices.DeleteFunc(slices.Clone(c.subs), func(s *subscription) bool { return s.Name() != sink })
	}
	c.offer()
	for i := range c.choices {
		c.nameOutboxes(&c.choices[i])
	}
	return c.choices
}

func (c *chooser) offer() {
	e, f := c.Editor, c.failure
	kind := f.Code.Kind()
	if len(c.subs) == 1 && f.Client != "" && c.subs[0].Record == nil {
		kind = errcode.KindNoCursor
	}
	if c.retry(kind); c.failedElsewhere() {
		return
	}
	if f.Code == errcode.StatePredecessor && e.p.NeverRan() {
		c.takeOver()
		c.startNew()
		return
	}
	if f.Code == errcode.SourceAwaitingPrimary {
		c.add(Choice{Write: Write{ForgetPrimary: true}, Exclusive: true}, Continue,
			"stop waiting, and read any server that has the position; this may publish transactions that never committed", admin.Effect{})
	}
	mayBeHistory := kind == errcode.KindOtherState && f.Client == "" && e.p.Err == nil
	if f.Code == errcode.SchemaMismatch || kind == errcode.KindSchemaHistory || mayBeHistory {
		c.reloadSchema()
	}
	switch kind {
	case errcode.KindEpoch, errcode.KindConflict:
		c.reset()
	case errcode.KindOtherBinlog:
		if !c.continueWithout() {
			c.continueAtMatch()
		}
	case errcode.KindNoCursor:
		if errcode.Of(e.p.facts.Answers[Question{Kind: Preceded}]) == errcode.SinkStateLost {
			c.startNew()
		}
		c.move(Reconciled)
	case errcode.KindSnapshotState:
		c.discardSnapshots()
	case errcode.KindOtherState:
		c.discard()
	}
	c.skip()
	if c.rewinding() {
		c.cancelRewind()
	} else if kind != errcode.KindExternal && kind != errcode.KindConflict && kind != errcode.KindSnapshotState && kind != errcode.KindSchemaHistory && (kind != errcode.KindOtherState || f.Client != "") {
		c.move(Snapshot)
		otherBinlog := kind == errcode.KindOtherBinlog && f.Code != errcode.SourceDiverged
		if kind == errcode.KindPurge || otherBinlog || kind == errcode.KindNoCursor {
			c.move(FromEarliest)
		}
		c.move(FromLatest)
	}
	if f.Client != "" && c.subs[0].Role == state.Client {
		c.add(Choice{Write: e.Forget(c.subs[0])}, Forget, "delete the client's saved position", admin.Effect{Deletes: "its position"})
	}
}

type chooser struct {
	Editor
	failure state.Failure
	subs    []*subscription
	choices []Choice
}

// add offers a choice that has the same effect on each affected subscription.
func (c *chooser) add(choice Choice, name, summary string, effect admin.Effect) {
	choice.Name, choice.Summary = name, summary
	for _, s := range c.subs {
		if effect.Sink = s.Name(); effect != (admin.Effect{Sink: s.Name()}) {
			choice.Effects = append(choice.Effects, effect)
		}
	}
	c.choices = append(c.choices, choice)
}

func (c *chooser) rewinding() bool {
	return c.failure.Client != "" && c.subs[0].Rewind != nil && c.subs[0].Err == nil
}

// failedElsewhere reports whether the failure names its transaction by an offset on a
// former server. Only another attempt finds it on the current one.
func (c *chooser) failedElsewhere() bool {
	t, end := c.failure.Transaction, c.p.facts.End
	return t.Chunk == "" && t.GTID.IsZero() && t.ServerUUID != "" && end != nil && end.ServerUUID != "" && end.ServerUUID != t.ServerUUID
}

func (c *chooser) retry(kind errcode.Class) {
	choice, summary := Choice{}, "try again, once the cause is fixed; an edited file needs a reload instead"
	if c.failedElsewhere() {
		summary = "the source server has changed; try again there, to get the other choices"
	}
	switch kind {
	case errcode.KindConflict:
		summary = "try again; this fences or duplicates the other process, unless you have stopped it"
	case errcode.KindOtherBinlog:
		summary = "try again; only if the source is again the server and binlog that was read before"
	case errcode.KindPurge:
		summary, choice.Safe = "try again; only if a server in source.address has the purged binlog", true
	default:
		choice.Safe = true
	}
	c.add(choice, Retry, summary, admin.Effect{})
}

func (c *chooser) reloadSchema() {
	c.add(Choice{Write: Write{ForgetHistory: true}, Exclusive: true}, ReloadSchema,
		"read the table definitions from the source again; they must match the rows that are not yet published",
		admin.Effect{Deletes: "the saved table definitions"})
}

func (c *chooser) reset() {
	subs := slices.DeleteFunc(slices.Clone(c.subs), func(s *subscription) bool { return !s.HasPosition() })
	if len(subs) == 0 {
		return
	}
	var refill, lost string
	var drift Drift
	if c.failure.Code == errcode.KafkaMessagesLost {
		refill, lost = c.afterGap(subs), "the messages that the broker lost"
		drift = driftOf(subs, event.DriftMessagesLost, "the broker lost messages")
	}
	if c.failure.Code == errcode.StateRolledBack {
		refill = c.afterGap(subs)
		drift = RolledBack(c.p.Subscriptions)
	}
	impossible := c.failure.Code == errcode.SinkReconcileImpossible || c.failure.Code == errcode.SinkReconcileLimit
	if !impossible && !slices.ContainsFunc(subs, func(s *subscription) bool { return s.Role <= state.Rewinding && !c.p.canReconcile(s) }) {
		if w, err := c.Reset(subs, Reconcile{Enabled: true}); err == nil {
			w.Drift = drift
			c.add(Choice{Write: w}, Reconciled, "continue at the saved position with new sequence numbers, and omit the changes that the topics already hold"+refill,
				admin.Effect{Skips: lost, Repeats: "only changes that follow a missing one"})
		}
	}
	w, _ := c.Reset(subs, Reconcile{})
	w.Drift = drift
	c.add(Choice{Write: w}, Reset, "continue at the saved position with new sequence numbers"+refill, admin.Effect{Skips: lost, Repeats: "any messages that were published after its saved position"})
}

// RepeatedSnapshotRows is what a skip repeats although the sink reconciles, which recognizes only changes from the binlog.
const RepeatedSnapshotRows = "any snapshot rows that were published after its saved position"

func (c *chooser) skip() {
	t := c.failure.Transaction
	if t == (event.TxnID{}) {
		return
	}
	choice, summary := Choice{Skips: c.failure.Reading, Exclusive: c.failure.Reading}, "skips one transaction"
	if t.Chunk != "" {
		summary = "skips the rest of " + t.String()
	}
	if code := c.failure.Code; code == errcode.KafkaMessageTooLarge || code == errcode.PulsarTooLarge {
		summary += " (oversize: stub would publish it)"
	} else if code == errcode.BinlogStatementFormat {
		summary += " (statement_format: skip skips all)"
	}
	subs := c.subs
	if c.failure.Reading {
		subs = c.Before(t)
	} else {
		choice.Write = c.p.omit(subs[0], t)
	}
	for _, s := range subs {
		effect := admin.Effect{Sink: s.Name(), Skips: "the unpublished changes of " + t.String()}
		switch {
		case unclean(s) && !c.p.canReconcile(s), s.Rewind != nil && !c.failure.Reading:
			effect.Repeats = "any messages that were published after its saved position"
		case unclean(s) && s.Attached && s.Ordinal() < c.p.LastChunk:
			effect.Repeats = RepeatedSnapshotRows
		}
		choice.Effects = append(choice.Effects, effect)
	}
	choice.Name, choice.Summary = Skip, summary+c.afterGap(subs)
	c.choices = append(c.choices, choice)
}

// move offers the start or the end of the binlog.
func (c *chooser) move(name string) {
	p, purged := c.p, c.failure.Code.Kind() == errcode.KindPurge
	to := p.target(name)
	if c.failure.Code == errcode.SourceDiverged {
		if p.facts.Rival == nil {
			return
		}
		to = *p.facts.Rival
	}
	cannotRead := func(s *subscription) bool { return !p.output(s).Exact || !p.output(s).Readable }
	cannotReconcile := to.GTIDs.IsEmpty() || slices.ContainsFunc(c.subs, cannotRead)
	if name == Reconciled && cannotReconcile {
		return
	}
	if len(c.subs) == 0 {
		return
	}
	w := p.resume(resumption{choice: name, subs: c.subs, to: to, code: c.failure.Code, allStopped: c.failure.Client == "", omits: purged})
	w.Drift.Repair = name == Snapshot
	choice := Choice{Write: w, Moves: true, Exclusive: w.ForgetHistory || w.ForgetSkips}
	at := shortPosition(to)
	if at != "" {
		at = " (" + at + ")"
	}
	switch name {
	case Snapshot:
		c.add(choice, name, "resume at the end of the binlog"+at+" and publish all current rows"+c.afterSnapshot(c.subs),
			admin.Effect{Skips: "all unpublished changes, including deletes", Repeats: "every current row, which duplicates the rows of tables without a key"})
	case FromLatest:
		c.add(choice, name, "resume at the end of the binlog"+at, admin.Effect{Skips: "all unpublished changes"})
	case Reconciled:
		c.add(choice, name, "resume at the start of the binlog"+at+", and omit the changes that the topics already hold",
			admin.Effect{
				Skips:   "unpublished changes that the source has purged; if tables has changed, maybe the rest of a partly published transaction",
				Repeats: "changes that the topics no longer hold, or published with other tables or output settings; a key's changes after a missing one",
			})
	case FromEarliest:
		effect := admin.Effect{Skips: "unpublished changes that the source no longer has", Repeats: "all published changes that it still has"}
		if purged {
			effect.Repeats = ""
			for _, s := range c.subs {
				if !s.HasPosition() {
					effect.Repeats = "all published changes that the source still has, for a sink without a saved position"
				} else if effect.Repeats == "" && unclean(s) && (!p.canReconcile(s) || byFile(s)) {
					effect.Repeats = "any messages that were published after its saved position"
				}
			}
		}
		if c.failure.Cure == errcode.Earliest {
			effect.Skips = "only the new server's own purged transactions"
			choice.Preferred = !factory.HasColumnRules(p.settings.Destination) // those may have been renames
		}
		c.add(choice, name, "resume at the start of the binlog"+at+c.afterGap(c.subs), effect)
	}
	if d := p.settings; factory.HasColumnRules(d.Destination) {
		c.choices[len(c.choices)-1].Summary += "; column rules cannot follow renames in skipped binlog, so first run `" + errcode.Command("check", d.Path) + "`"
	}
}

// UnpublishedRewind goes with every offer to cancel a rewind, because the saved state does not say who began it.
const UnpublishedRewind = "if the sink began this rewind by itself, it has never published those changes, and they are lost"

func (c *chooser) cancelRewind() {
	c.add(Choice{Write: EndRewindEarly(c.subs[0])}, CancelRewind, "end the rewind, and continue at the sink's own saved position",
		admin.Effect{Skips: "the rest of the rewind, so consumers may keep old values; " + UnpublishedRewind})
}

// discardSnapshots detaches all cursors, whose ordinals count the lost chunks.
func (c *chooser) discardSnapshots() {
	var w Write
	for _, s := range c.p.all(func(s *subscription) bool { return s.HasPosition() }) {
		r := c.p.detached(s)
		if r.Cursor.Open.IsZero() {
			r.Cursor.Progress = 0
		}
		if unclean(s) {
			r.Cursor.State = newEpoch(r.Cursor.State, c.p.facts.Now, Reconcile{Enabled: c.p.canReconcile(s)})
		}
		w.addCursor(s.ID, r)
	}
	w.ResetSnapshots = true
	c.add(Choice{Write: w, Exclusive: true}, Discard, "discard the snapshot state; request unfinished snapshots again afterwards",
		admin.Effect{Deletes: "queued and unfinished snapshots", Repeats: "any messages that were published after its saved position"})
}

func (c *chooser) discard() {
	if err := c.p.Err; err != nil && !errors.Is(err, snapshot.ErrDamaged) {
		c.add(Choice{Write: Write{DiscardCorrupt: true}, Exclusive: true}, Discard, "delete the corrupt document",
			admin.Effect{Deletes: "its pause, or the record of the newest settings"})
	}
}
