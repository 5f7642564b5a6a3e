package recovery

import (
	"cmp"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/meta"
)

// detached returns the record of s outside any numbering. A partly acknowledged
// snapshot chunk does not outlast the numbering, so its rows will come again.
func (p *planner) detached(s *subscription) *meta.Record {
	if s.Record == nil {
		return &meta.Record{Numbering: meta.Numbering{ID: p.Numbering, Capture: p.settings.Capture, Detached: true}}
	}
	r := s.Record.Clone()
	if r.Numbering.Detached {
		return r
	}
	r.Numbering.Capture, r.Numbering.Detached = cmp.Or(s.Capture, p.settings.Capture), true
	r.Numbering.Unrepeatable = unclean(s) && (!s.Attached || s.Ordinal() < p.LastChunk)
	if s.InChunk {
		r.Cursor.State = editState(r.Cursor.State, func(st *bridge.State) {
			st.Transaction = nil
			if st.Clean { // otherwise a new epoch raises the sequences
				st.Offset += r.Cursor.Progress // the acknowledged rows have used theirs
			}
		})
		r.Cursor.Progress = 0
	}
	return r
}

func (p *planner) detach(subs []*subscription) Write {
	w := Write{Action: Bookkeeping}
	for _, s := range subs {
		w.addCursor(s.ID, p.detached(s))
	}
	return w
}

// editState changes a sink's state, unless it has none that can be read.
func editState(encoded []byte, change func(*bridge.State)) []byte {
	st, _ := bridge.ParseState(encoded)
	if st == nil {
		return encoded
	}
	change(st)
	encoded, _ = st.Encode() // it was just decoded
	return encoded
}

// raised returns the state with which s can continue at that ordinal without using
// a sequence again.
func raised(s *subscription, ordinal int64) []byte {
	lead := s.Record.Cursor.Ordinal - ordinal
	if lead <= 0 {
		return s.Record.Cursor.State
	}
	return editState(s.Record.Cursor.State, func(st *bridge.State) { st.Offset += lead })
}

// Reconcile makes a sink read its topics, and omit the changes that are there.
type Reconcile struct {
	Enabled bool
	Since   time.Time // where reading starts; zero means after the acknowledged messages
}

// TopicStart is the value of Reconcile.Since that reads whole topics.
var TopicStart = time.UnixMilli(1)

// newEpoch returns a sink state that does not depend on what was sent before.
func newEpoch(encoded []byte, now time.Time, reconcile Reconcile) []byte {
	st, _ := bridge.ParseState(encoded)
	if st == nil {
		st = bridge.NewState(now)
	}
	if reconcile.Enabled {
		st.Reconcile(reconcile.Since)
	} else {
		st.Moved()
	}
	encoded, _ = st.Encode() // plain data
	return encoded
}

// movedTo returns the detached record of s at another position, in a new epoch.
func (p *planner) movedTo(s *subscription, to event.Position, reconcile Reconcile) *meta.Record {
	r := p.detached(s)
	if reconcile.Enabled { // the operator has accepted the earlier changes of tables, but no later one
		r.Numbering.Capture = p.settings.Capture
	}
	to.Fingerprint.Errant = omittedOf(r.Cursor.Position)
	r.Cursor = event.Cursor{Position: to, Ordinal: r.Cursor.Last(), State: r.Cursor.State}
	if r.Numbering.Unrepeatable = false; s.Role != state.Client {
		r.Cursor.State = newEpoch(r.Cursor.State, p.facts.Now, reconcile)
	}
	return r.Clone()
}

// progress is what a cursor has acknowledged, in terms that hold on any server.
type progress struct {
	whole event.GTIDSet
	parts []event.Part
}

func (p *planner) progressOf(s *subscription) progress {
	c := &s.Record.Cursor
	done := progress{whole: c.Position.GTIDs.Clone()}
	var parts []event.Part
	if c.Done != nil {
		done.whole, parts = done.whole.Union(c.Done.GTIDs), slices.Clone(c.Done.Parts)
	}
	if c.Progress > 0 && !s.InChunk && !c.Open.IsZero() {
		parts = append(parts, event.Part{GTID: c.Open, Ordinals: c.Progress})
	}
	// If a transaction was started twice, the longer part counts.
	slices.SortStableFunc(parts, func(a, b event.Part) int { return cmp.Compare(b.Ordinals, a.Ordinals) })
	for _, part := range parts {
		known := slices.ContainsFunc(done.parts, func(kept event.Part) bool { return kept.GTID == part.GTID })
		if !known && !done.whole.Contains(part.GTID) {
			done.parts = append(done.parts, part)
		}
	}
	return done
}

// touched returns the transactions of which anything is published.
func (done progress) touched() event.GTIDSet {
	set := done.whole.Clone()
	for _, part := range done.parts {
		set.Add(part.GTID)
	}
	return set
}

// rebased returns the detached record of s at a GTID set on the current server. It
// remembers what s has acknowledged after that set, and does not receive it again.
func (p *planner) rebased(s *subscription, at event.GTIDSet, done progress) *meta.Record {
	r := p.withoutReplay(s)
	c := &r.Cursor
	c.Position = event.Position{GTIDs: at.Clone(), ServerUUID: p.facts.End.ServerUUID, Fingerprint: c.Position.Fingerprint.Elsewhere()}
	// The acknowledged rows have used their sequences, and another transaction may come first here.
	if c.Progress > 0 {
		c.State = editState(c.State, func(st *bridge.State) {
			if st.Clean { // otherwise a new epoch raises the sequences
				st.Offset += c.Progress
			}
		})
	}
	c.Progress, c.Open, c.Done = 0, event.GTID{}, nil
	after := event.Done{GTIDs: done.whole.Subtract(at)}
	for _, part := range done.parts {
		if !at.Contains(part.GTID) && !after.GTIDs.Contains(part.GTID) {
			after.Parts = append(after.Parts, part)
		}
	}
	if !after.GTIDs.IsEmpty() || len(after.Parts) > 0 {
		c.Done = &after
	}
	return r
}

// translated returns the detached record of s, which has no GTIDs, at its position on
// the current server. The same transaction follows there, so its progress holds.
func (p *planner) translated(s *subscription) *meta.Record {
	r := p.withoutReplay(s)
	r.Cursor.Position = p.translation(Question{Holds, s.ID.Client}, r.Cursor.Position)
	return r
}

// translation returns the position that a question has found.
func (p *planner) translation(q Question, from event.Position) event.Position {
	if at, known := p.facts.Translated[q]; known {
		return at
	}
	at := *p.facts.End // a rehearsal
	at.Fingerprint.Last = from.Fingerprint.Last
	return at
}

func identifiable(s *subscription) bool { return s.State.Identifiable(s.Record.Cursor.Position) }

// withoutReplay returns the detached record of a subscription that cannot repeat
// its unacknowledged messages exactly. A sink looks them up in its topics instead.
func (p *planner) withoutReplay(s *subscription) *meta.Record {
	r, out := p.detached(s), p.output(s)
	settled, asked := p.facts.Answers[Question{Settled, s.ID.Client}]
	r.Numbering.Unrepeatable = false
	r.Cursor.State = editState(r.Cursor.State, func(st *bridge.State) {
		st.Clean = st.Clean || asked && settled == nil
		st.Elsewhere(r.Cursor.Last(), out.Exact, out.Readable) // without the rows of a chunk that come again
	})
	return r
}

// compare orders two positions. ok is false if neither contains the other.
func compare(a, b event.Position) (order int, ok bool) {
	if !a.GTIDs.IsEmpty() && !b.GTIDs.IsEmpty() {
		switch after, before := a.GTIDs.ContainsSet(b.GTIDs), b.GTIDs.ContainsSet(a.GTIDs); {
		case after && before:
			return 0, true
		case after:
			return 1, true
		default:
			return -1, before
		}
	}
	order = cmp.Or(cmp.Compare(event.FileNumber(a.File), event.FileNumber(b.File)), cmp.Compare(a.Offset, b.Offset))
	return order, a.File != "" && b.File != "" && (a.ServerUUID == b.ServerUUID || a.ServerUUID == "" || b.ServerUUID == "")
}

// Reached reports whether a reader at a is at or after b, and whether exactly at it.
func Reached(a, b event.Position) (reached, exactly bool) {
	order, ok := compare(a, b)
	return ok && order >= 0, ok && order == 0
}
