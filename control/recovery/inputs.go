package recovery

import (
	"errors"
	"time"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
)

// Settings is the configuration of a destination.
type Settings struct {
	*config.Destination
	Global   *config.Config
	Path     string // of the file, for printed commands; "" if there is none
	Capture  string
	Revision *state.Revision         // nil where no other node shares the state
	Outputs  map[string]SinkSettings // by sink name
	Clients  bool                    // it serves Canal clients or embedded subscribers
}

// SinkSettings describes what a configured sink publishes and can do.
type SinkSettings = bridge.EpochFacts

// Facts is what is known besides the saved state. The caller sets the first group.
// Plan asks for the rest when it needs them.
type Facts struct {
	Now time.Time
	// InUse has the cursors that a running subscription or replay may save at any
	// moment, by client ID. No step writes them.
	InUse      map[string]event.Cursor
	Reading    bool   // the destination's reader has started
	Lost       error  // a reader has lost its position, and on_lost_position applies
	StartedOn  string // the source's UUID when that reader's destination started, if known
	Returning  Restart
	Partitions bool // ask the broker whether topics have grown

	End, Earliest *event.Position // empty if the source could not be asked
	Start         *event.Cursor
	Tables        *[]tablename.Ref            // that are captured
	History       *schema.History             // has their lineage; may be nil
	Columns       map[tablename.Name][]string // of the copies among them that History does not define
	Positions     map[string]error            // why reading cannot resume, by client ID
	Answers       map[Question]error          // nil for "all is well"
	Predecessor   *Predecessor                // if that is the answer to Preceded
	Counted       *Counted
	Translated    map[Question]event.Position // on the current server, of cursors without GTIDs
	Rival         *event.Position             // the end of the binlog of a server that has diverged

	// The latest answer to Holds takes these errant transactions out of its cursors, and back into them.
	Omitted, Regained event.GTIDSet
}

// Question is something to find out. Client is "" for the destination.
type Question struct {
	Kind   Kind
	Client string
}

// Kind is the subject of a [Question].
type Kind int

// The kinds. The first five fill fields of [Facts], and the others Answers. So does a purged Start.
const (
	End Kind = iota
	Earliest
	Start
	Tables
	Positions
	LostState   // has a sink run before, according to its broker?
	Preceded    // has a pipeline without a cursor run before under other names, or written to its files?
	Holds       // does the source have the history that was published?
	Elsewhere   // does any listed server have a purged position? If so, it becomes the current one
	Settled     // has a transactional sink committed nothing after its cursor?
	Grown       // have the sink's topics as many partitions as before? See ErrGrown
	Generated   // has a rule decided about each generated column that the sink published under release 0.9?
	RewindStart // where on the current server is a rewind's cursor?
	RewindEnd   // and where the sink's own?
	Replayed    // set by the caller after a [Replay]
)

// Answers that Plan acts on.
var (
	ErrGrown = errors.New("a topic has more partitions")
	// ErrAnchorLost means that the source no longer has the position of the attached
	// cursor that a count needs.
	ErrAnchorLost = errors.New("the attached cursor has lost its position")
	// ErrNoMeeting means that the source orders the transactions between two cursors
	// so that no reader passes through both.
	ErrNoMeeting = errors.New("the cursors do not lie on one path through the binlog")
)

// Counted is the result of a [Count].
type Counted struct {
	Count
	Changes int64          // the ordinals from From to To
	Reached event.Position // To, as the reader names it
	Err     error
}

// PositionLost reports whether err means that the source lacks a position.
func PositionLost(err error) bool {
	return errors.Is(err, event.ErrPurged) || errors.Is(err, event.ErrNoPosition)
}

// SetEnd records the end of the binlog. After a failover, one reader's loss does not show
// which cursors the new server has. So it is forgotten, and each cursor is looked up there.
func (f *Facts) SetEnd(end event.Position) {
	f.End = &end
	if f.StartedOn != "" && f.StartedOn != end.ServerUUID {
		f.Lost = nil
	}
}

// Relocated forgets what was known about the cursors that a write has moved to its Server.
func (f *Facts) Relocated(w Write) {
	if w.Cause != nil {
		f.Lost = nil
	}
	for _, c := range w.Cursors {
		delete(f.Positions, c.ID.Client)
		delete(f.Answers, Question{Holds, c.ID.Client})
	}
	delete(f.Answers, Question{Kind: Holds})
}

// MaxSteps is far more than any recovery takes. ErrEndless is the error beyond it.
const MaxSteps = 1000

// ErrEndless means that recovery makes no progress.
var ErrEndless = errcode.EngineFailed.New("recovery does not end").WithFix("report this as a bug")

// Shared sets Revision if other nodes share the store, and returns s.
func (s *Settings) Shared(store meta.Backend, stamp state.Revision) *Settings {
	if _, shared := store.(meta.Remote); shared {
		s.Revision = &stamp
	}
	return s
}
