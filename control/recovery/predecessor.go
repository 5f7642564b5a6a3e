package recovery

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/meta"
)

// Predecessor is an unused destination that has done the work of a new one, as before a rename.
type Predecessor struct {
	*state.Neighbor
	Heirs []Heir // oldest cursor first

	lines []string // that give the destination its former names
}

// Heir is a subscription of the new destination, with the cursor that it would continue from.
type Heir struct {
	ID   meta.Identity
	From *state.Subscription
}

// FindPredecessor returns nil unless n has a cursor for the same source server and output as a
// subscription of the destination, and for some of its tables. end is that of the source's binlog.
// sameTarget reports whether a cursor belongs to the file or the broker cluster of a sink.
//
// The tables need only overlap, because one edit can change both them and the name. For example,
// a file replaces the URL's database shop with tables: [shop.*, crm.*], and is now called mysql.
func FindPredecessor(n *state.Neighbor, settings *Settings, end event.Position, sameTarget func(*config.Sink, *state.Subscription) bool) *Predecessor {
	candidates := slices.DeleteFunc(slices.Clone(n.Subscriptions), func(s *subscription) bool {
		return !s.HasPosition() || !sameSource(s.Record.Cursor.Position, end)
	})
	found := &Predecessor{Neighbor: n, lines: formerNames(n, settings)}
	byDefault := renamedByDefault(n, settings)
	for i := range settings.Sinks {
		sink := &settings.Sinks[i]
		var from *subscription
		for _, s := range candidates {
			sameName := s.Role != state.Client && s.Name() == sink.Name
			preferred := from == nil || resemblance(s, sink) > resemblance(from, sink)
			if !preferred || !sharesTables(s, sink, settings, byDefault) {
				continue
			}
			// Under its former name, the sink would have resumed whatever else the edit has changed.
			// And topics can follow the name, as Debezium's do.
			isFormerSelf := byDefault && sameName
			if isFormerSelf {
				from = s
			} else if sameOutput(s, sink, settings.Name) && sameTarget(sink, s) {
				from = s
			}
		}
		if from != nil {
			found.Heirs = append(found.Heirs, Heir{state.SinkID(settings.Name, sink.Name), from})
		}
	}
	if len(found.Heirs) == 0 && !settings.Clients {
		return nil
	}
	for _, s := range candidates {
		sameAsHeir := slices.ContainsFunc(found.Heirs, func(h Heir) bool { return h.From.Capture == s.Capture })
		if s.Role == state.Client && (sameAsHeir || sharesTables(s, nil, settings, byDefault)) {
			found.Heirs = append(found.Heirs, Heir{meta.Identity{Destination: settings.Name, Client: s.ID.Client}, s})
		}
	}
	if len(found.Heirs) == 0 {
		return nil
	}
	// If a crash interrupts a takeover, the remaining subscriptions start at the oldest cursor.
	slices.SortStableFunc(found.Heirs, func(a, b Heir) int {
		order, _ := compare(a.From.Record.Cursor.Position, b.From.Record.Cursor.Position)
		return order
	})
	return found
}

// sameSource also recognizes a MySQL server that has been promoted since.
func sameSource(at, end event.Position) bool {
	sharesHistory := at.GTIDs.IsMySQL() && end.GTIDs.IsMySQL() && !at.GTIDs.Intersect(end.GTIDs).IsEmpty()
	return at.ServerUUID == end.ServerUUID || sharesHistory
}

// resemblance ranks the cursors that a sink could continue from: first its name, then its own table patterns.
func resemblance(s *subscription, sink *config.Sink) int {
	patterns := func(filter string) []string { return tablefilter.Identity(strings.Split(filter, ",")) }
	switch recipe := s.LastRecipe(); {
	case s.Name() == sink.Name:
		return 2
	case recipe != nil && slices.Equal(patterns(recipe.Filter), patterns(factory.Filter(sink))):
		return 1
	}
	return 0
}

// renamedByDefault reports whether n may be this file's destination, before an edit that changed its
// default name or replaced it.
func renamedByDefault(n *state.Neighbor, settings *Settings) bool {
	cfg := settings.Global
	fallback := cfg.DefaultName(settings.Name)
	return n.Deployment == cfg.Deployment && !n.IsSibling() && (n.Name == fallback || settings.Name == fallback)
}

// formerNames returns the lines that undo a rename. No line does if a sink has moved between destinations.
func formerNames(n *state.Neighbor, settings *Settings) (lines []string) {
	if n.Deployment != settings.Global.Deployment {
		lines = append(lines, "`deployment: "+n.Deployment+"`")
	}
	if n.Name != settings.Name && !n.IsSibling() {
		lines = append(lines, "`name: "+n.Name+"` in the pipeline")
	}
	return lines
}

// sharesTables reports whether s may have published a table of a sink, which is nil for a client.
// A cursor without output settings has only a hash of its tables. If that differs, it returns assumed.
func sharesTables(s *subscription, sink *config.Sink, settings *Settings, assumed bool) bool {
	recipe := s.LastRecipe()
	if recipe == nil || sink == nil {
		return assumed || sameTables(s, settings.Tables)
	}
	return len(tablefilter.Common(recipe.Tables, tablefilter.SplitFilter(recipe.Filter), settings.Tables, sink.Tables)) > 0
}

func sameTables(s *subscription, tables []string) bool {
	for _, spelling := range append(tablefilter.Spellings(tables), tables) {
		for _, versioned := range []string{"", config.VersionedCurrent, config.VersionedRaw} {
			if s.Capture == state.Capture(spelling, versioned) {
				return true
			}
		}
	}
	return false
}

// sameOutput disregards the format and the rules, because consumers read the same topics.
func sameOutput(s *subscription, sink *config.Sink, destination string) bool {
	recipe := s.LastRecipe()
	if recipe == nil { // it has a start position, but has never reached its broker
		return s.Role != state.Client && s.Name() == sink.Name
	}
	kind := sink.Kind()
	topic := strings.ReplaceAll(recipe.Topic, "{destination}", recipe.Destination)
	sameTopics := sink.File != nil || topic == factory.TopicTemplates(sink, destination)[0]
	return strings.HasPrefix(recipe.Delivery, kind) && sameTopics
}

// Err returns the error that stops the new destination.
func (f *Predecessor) Err() error {
	from := f.Heirs[0].From
	fix := "move the sink back to pipeline " + f.Name
	if len(f.lines) > 0 {
		fix = "keep that saved position with " + strings.Join(f.lines, " and ")
	}
	return errcode.StatePredecessor.Errorf("a new start could skip changes, because %s of deployment %s has an unused saved position for tables of this source, at %s",
		from.ID, f.Deployment, shortPosition(from.Record.Cursor.Position)).
		WithFix(fix)
}

// shortPosition omits the GTID set where it can, because that can be very long.
func shortPosition(at event.Position) string {
	text, _, _ := strings.Cut(state.PositionText(at), " ")
	return text
}

// checkPredecessor keeps a renamed pipeline from skipping the changes since its last run.
func (p *planner) checkPredecessor() Step {
	if !p.NeverRan() {
		return nil
	}
	step, err := p.answer(Ask{Kind: Preceded})
	if err != nil {
		return Stop{err}
	}
	return step
}

// takeOver offers to continue from the cursors of the predecessor, which stay as they are.
func (c *chooser) takeOver() {
	const summary = "continue from the saved positions of the predecessor, with new sequence numbers"
	choice := Choice{Moves: true, Exclusive: true}
	found := c.p.facts.Predecessor
	if _, asked := c.p.facts.Answers[Question{Kind: Preceded}]; !asked {
		c.add(choice, TakeOver, summary, admin.Effect{}) // it cannot be applied without the source
	}
	if found == nil {
		return
	}
	w := &choice.Write
	w.Import = &Import{Drift: found.Drift, CurrentRows: found.CurrentRows, Documents: found.Documents, Oldest: math.MaxInt64}
	w.FirstStart = true
	for _, heir := range found.Heirs {
		s := *heir.From
		s.ID = heir.ID
		record, repeats := c.inherit(&s)
		w.addCursor(s.ID, record)
		if found.Unfinished[heir.From.ID.Client] {
			w.Snapshot = snapshot.ReasonStart
			w.Recipients = append(w.Recipients, s.ID.Client)
			repeats = strings.TrimPrefix(repeats+"; every current row, because its snapshot was not finished", "; ")
		}
		if found.IsPaused(heir.From) {
			w.Import.Paused = append(w.Import.Paused, s.Name())
		}
		if repeats != "" {
			choice.Effects = append(choice.Effects, admin.Effect{Sink: s.Name(), Repeats: repeats})
		}
	}
	outcome := "; nothing is skipped"
	if !sameTables(found.Heirs[0].From, c.p.settings.Tables) { // the others may have had another predecessor
		outcome = "; nothing of its tables is skipped"
	}
	if len(choice.Effects) == 0 {
		outcome += " or repeated"
	}
	c.add(choice, TakeOver, summary+outcome, admin.Effect{})
}

// inherit returns the record with which s continues under another name, and what it may repeat.
// A broker cannot recognize duplicates from another producer, so a sink reconciles if it can.
func (c *chooser) inherit(s *subscription) (_ *meta.Record, repeats string) {
	if s.Rewind != nil {
		w, _ := c.Move([]*subscription{s}, s.Rewind.Cursor.Position, Reconcile{}) // only reconciling can fail
		return w.Cursors[0].Record, "the changes since the saved position of its unfinished rewind"
	}
	r := c.p.detached(s)
	r.Numbering.Unrepeatable = false
	if s.Role == state.Client {
		return r, "the changes that it has not acknowledged"
	}
	if len(r.Cursor.State) == 0 { // it has published nothing
		return r, ""
	}
	mayBeAhead := s.State == nil || !s.State.Clean
	reconciles := mayBeAhead && c.p.canReconcile(s)
	r.Cursor.State = newEpoch(r.Cursor.State, c.p.facts.Now, Reconcile{Enabled: reconciles})
	switch {
	case reconciles:
		return r, "only changes that follow a missing one"
	case mayBeAhead:
		return r, "any messages that were published after its saved position"
	}
	return r, ""
}

// startNew offers to start as if there were no predecessor.
func (c *chooser) startNew() {
	d := c.p.settings
	effect := admin.Effect{Skips: "the changes before that start which were not published"}
	if d.Start != "latest" || slices.ContainsFunc(d.Sinks, func(s config.Sink) bool { return d.StartsWithSnapshot(&s) }) {
		effect.Repeats = "the rows and changes from that start which were already published"
	}
	summary := fmt.Sprintf("start as a new pipeline, with start: %s", d.Start)
	c.add(Choice{Write: Write{FirstStart: true}}, StartNew, summary, effect)
}
