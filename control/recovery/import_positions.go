package recovery

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

// ImportedPosition is where another program has left a subscription.
type ImportedPosition struct {
	Located // a transaction end
	Filter  string
}

// PositionImport creates cursors at imported positions. All cursors share one
// numbering, so it counts the changes between them and the attached cursors.
// Positions with no transaction between them become equal.
type PositionImport struct {
	Ignored []string // says which saved cursors are not counted, and why

	template  meta.Record
	positions []*cursorPosition // in binlog order
	counted   []int64           // for the positions that the count has passed, relative to the first
	last      event.Cursor      // the last commit that was counted
}

// cursorPosition is the position of a saved or imported cursor.
type cursorPosition struct {
	id      meta.Identity
	filter  string
	at      event.Position // a transaction end
	known   bool           // the cursor is saved, so its ordinal is fixed
	ordinal int64
}

// compare orders positions in one server's binlog.
func (p *cursorPosition) compare(file string, offset uint64) int {
	return cmp.Or(cmp.Compare(event.FileNumber(p.at.File), event.FileNumber(file)), cmp.Compare(p.at.Offset, offset))
}

// ImportPositions begins an import for subscriptions that have no cursor.
func (e Editor) ImportPositions(added []ImportedPosition) (*PositionImport, error) {
	p := e.p
	plan := &PositionImport{template: meta.Record{Skips: p.Skips, Numbering: meta.Numbering{ID: p.Numbering, Capture: p.settings.Capture, Detached: !p.NeverRan()}}}
	for _, s := range p.all(func(s *subscription) bool { return s.Attached }) {
		plan.template.Numbering = s.Record.Numbering
		switch at := s.Record.Cursor.Position; {
		case s.Role == state.Removed:
			plan.Ignored = append(plan.Ignored, s.ID.String()+": the sink is not configured")
		case s.Role == state.Client && at.ServerUUID != added[0].At.ServerUUID:
			plan.Ignored = append(plan.Ignored, s.ID.String()+": the client has not connected since the source server changed")
		default:
			plan.positions = append(plan.positions, &cursorPosition{id: s.ID, at: at, known: true, ordinal: s.Ordinal()})
		}
	}
	byFile := slices.ContainsFunc(plan.positions, func(c *cursorPosition) bool { return c.at.GTIDs.IsEmpty() })
	for _, a := range added {
		plan.positions = append(plan.positions, &cursorPosition{id: a.ID, filter: a.Filter, at: a.At})
	}
	// Among equal positions the saved ones stay first, so the count starts from one of them.
	slices.SortStableFunc(plan.positions, func(a, b *cursorPosition) int { return a.compare(b.at.File, b.at.Offset) })
	first := &plan.positions[0].at
	for _, c := range plan.positions {
		if c.at.ServerUUID != first.ServerUUID || c.at.File == "" {
			return nil, errcode.Errorf("the cursor of %s (%s) has no position in this server's binlog", c.id, state.PositionText(c.at)).
				WithFix("let binlogmq run until the cursor is saved again, then rerun the command")
		}
		if byFile {
			c.at.GTIDs = event.GTIDSet{}
		}
	}
	plan.last.Position = *first
	plan.last.Position.GTIDs = first.GTIDs.Clone()
	plan.pass(first.File, first.Offset)
	return plan, nil
}

// Range returns the part of the binlog that Count must see.
func (m *PositionImport) Range() (from, to event.Position) {
	return m.positions[0].at, m.positions[len(m.positions)-1].at
}

// Counted reports whether the count has passed all positions.
func (m *PositionImport) Counted() bool { return len(m.counted) == len(m.positions) }

// Count takes the next events of the range, numbered from 0.
func (m *PositionImport) Count(events []*event.Event) error {
	for _, e := range events {
		switch {
		case m.Counted():
			return nil
		case e.Kind == event.Begin:
			m.pass(e.Txn.File, e.Txn.Start) // covers a position in a file header
		case e.Kind == event.End:
			if next := m.positions[len(m.counted)]; next.compare(e.File, e.Next) < 0 {
				return fmt.Errorf("no transaction ends at %s:%d, the position of %s", next.at.File, next.at.Offset, next.id)
			}
			at := &m.last.Position
			at.File, at.Offset, at.ServerUUID, m.last.Ordinal = e.File, e.Next, e.Txn.ServerUUID, e.Ordinal
			at.GTIDs.Add(e.Txn.GTID)
			m.pass(e.File, e.Next)
		}
	}
	return nil
}

// pass assigns the last commit to all positions up to file and offset.
func (m *PositionImport) pass(file string, offset uint64) {
	for _, c := range m.positions[len(m.counted):] {
		if c.compare(file, offset) > 0 {
			return
		}
		if m.counted = append(m.counted, m.last.Ordinal); !c.known {
			c.at = m.last.Position
			c.at.GTIDs = c.at.GTIDs.Clone()
		}
	}
}

// Write returns the new cursors, once Count has seen the whole range. lacksChunks
// reports whether snapshot chunks after an ordinal were already deleted.
func (m *PositionImport) Write(lacksChunks func(ordinal int64) bool) (w Write, _ error) {
	_, end := m.Range()
	m.pass(end.File, end.Offset)
	if err := assignOrdinals(m.positions, m.counted); err != nil {
		return w, err
	}
	for _, c := range m.positions {
		if c.known {
			continue
		}
		if lacksChunks(c.ordinal) {
			return w, errcode.Errorf("%s would resume before snapshot rows that are no longer saved", c.id).
				WithFixf("first move all cursors there: binlogmq cursor set --at %s:%d", c.at.File, c.at.Offset)
		}
		r := m.template
		r.Cursor, r.Filter = event.Cursor{Position: c.at, Ordinal: c.ordinal}, c.filter
		w.addCursor(c.id, &r)
	}
	return w, nil
}

// assignOrdinals turns relative counts into ordinals. All saved cursors must agree
// on the shift.
func assignOrdinals(positions []*cursorPosition, counted []int64) error {
	shift, fixed := int64(0), (*cursorPosition)(nil)
	for i, p := range positions {
		if !p.known {
			continue
		}
		s := p.ordinal - counted[i]
		if fixed != nil && s != shift {
			return errcode.Errorf("the number of changes between the cursors of %s and %s differs, because the configuration changed", fixed.id, p.id).
				WithFix("let binlogmq run until both are saved again, stop it, and rerun the command")
		}
		shift, fixed = s, p
	}
	for i, p := range positions {
		if !p.known {
			p.ordinal = counted[i] + shift
		}
		if p.ordinal < 0 {
			return errcode.Errorf("%s would resume before the pipeline's first position", p.id).
				WithFixf("first move all cursors there, which repeats later changes: binlogmq cursor set --at %s:%d", p.at.File, p.at.Offset)
		}
	}
	return nil
}
