package recovery

import (
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

// Step is one of the types below. Nil means that nothing is left to do.
type Step interface{ step() }

// Stop means that an operator is needed. Err has a code.
type Stop struct{ Err error }

// Ask gathers a fact.
type Ask struct {
	Question
	GTIDs    event.GTIDSet  // for Holds
	Cursors  []event.Cursor // likewise; they were saved on another server
	Position event.Position // for RewindStart and RewindEnd; empty means the start of the binlog
	State    []byte         // the bridge's, for Settled and Grown
}

// Change replaces a cursor, or deletes it if Record is nil.
type Change struct {
	ID     meta.Identity
	Record *meta.Record
}

// Located is a position for a subscription.
type Located struct {
	ID meta.Identity
	At event.Position
}

// Write changes the saved state, in the order of its fields.
type Write struct {
	Action  string // decides whether it voids proofs; see [Write.Breaks]
	Message string // for the log; "" for routine work
	Cause   error  // the lost position, if this applies on_lost_position
	Server  string // the server to which it moves the cursors, or ""

	Failover bool // Message says that Cursors follow the source to another server

	Drift Drift

	Import          *Import
	DiscardCorrupt  bool // the pauses and the generation
	ForgetHistory   bool
	ForgetSkips     bool     // of all cursors
	ForgetPrimary   bool     // stop waiting for a writable server
	InitialSnapshot bool     // for the sinks that have no position yet, with start: snapshot
	Snapshot        string   // the reason for a snapshot request, or ""
	Recipients      []string // of that snapshot; none means all
	Rewinds         []Change // second cursors
	BeginRewind     *Located
	EndRewind       *meta.Identity
	Cursors         []Change
	DropRewinds     []meta.Identity
	ResetSnapshots  bool
	FirstStart      bool // the operator has decided about a predecessor

	// DiscardParentKeys leaves the cascades that wait for the sinks in Cursors to full comparisons.
	// What was read before a move or a reset must not exempt deletes from their limit.
	DiscardParentKeys bool
}

func (w *Write) addCursor(id meta.Identity, r *meta.Record) {
	w.Cursors = append(w.Cursors, Change{id, r})
}

// Drift says that a write makes sinks miss changes. The zero value means that it does not.
type Drift struct {
	Cause   event.DriftCause
	Detail  string
	Clients []string
	Repair  bool // even without auto_repair

	OnlyOutboxes bool // other tables get no record
}

func driftOf(subs []*subscription, cause event.DriftCause, detail string) Drift {
	d := Drift{Cause: cause, Detail: detail}
	for _, s := range subs {
		d.Clients = append(d.Clients, s.ID.Client)
	}
	return d
}

// RolledBack returns the drift of accepting state that went back in time. The source may have
// gone back with it, so the topics can hold changes that it no longer has.
func RolledBack(subs []*subscription) Drift {
	return driftOf(subs, event.DriftLostPosition, "the saved state went back in time")
}

// lostCause returns the cause of drift after a position was lost with an error of this code.
func lostCause(code errcode.Code) event.DriftCause {
	if code == errcode.SourceUnloggedTransactions {
		return event.DriftUnlogged
	}
	return event.DriftLostPosition
}

// Renumber begins a numbering with these cursors, which are at one position. Their
// ordinal is raised above all snapshot chunks, and then by Gap.
type Renumber struct {
	Members   []Change
	Ordinal   int64
	Gap       int64
	Returning map[string]bool // the members that were detached, by client ID
	Failover  bool
}

// Count reads the binlog between two positions. The result is [Facts.Counted].
type Count struct {
	Numbering int64
	From      event.Cursor
	To        event.Position
	// Anchor is the ordinal of the attached cursor, which is at To if Backward and
	// otherwise at From. There are no snapshot chunks before the oldest cursor, so
	// a backward count omits them.
	Anchor   int64
	Backward bool
}

// Join saves a detached cursor with its new ordinal. If Rewind is set, the sink
// first repeats the changes since that position.
type Join struct {
	Change
	Was, Oldest int64 // its old ordinal, and the lowest attached one
	Rewind      *event.Position
}

// Replay runs a sink with its saved settings and ordinals, until the broker holds
// nothing after its cursor and the cursor is at the end of a transaction.
type Replay struct {
	Client     string
	Saved      *state.Subscription
	Unfinished bool // the broker may hold messages after the cursor
	Changed    bool // the output settings differ from the saved ones
}

// Rewind continues a sink's rewind.
type Rewind struct {
	Client      string
	From, Until event.Position // of its second cursor, and of its own
	Server      string         // on which both hold
}

// Restart stops the destination's reader so that Client can return. Pass it to the
// next run as [Facts.Returning].
type Restart struct {
	Client string
	Alone  bool // it cannot join the current numbering
	Along  bool // the other subscriptions must move to a common position with it
}

func (Stop) step()     {}
func (Ask) step()      {}
func (Write) step()    {}
func (Renumber) step() {}
func (Count) step()    {}
func (Join) step()     {}
func (Replay) step()   {}
func (Rewind) step()   {}
func (Restart) step()  {}
