package schema

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Kinds of steps. They are stored.
const (
	stepCreate   = "create"   // the name begins a new table, and forgets what it has inherited
	stepRecreate = "recreate" // the name begins a new table, which may be loaded from a dump of the former one
	stepDrop     = "drop"
	stepCopy     = "copy"
	stepRename   = "rename"
	stepColumns  = "columns"
)

// step is one effect of a statement on where data came from. Only index, At, Generated and the
// marks of origins.go change.
type step struct {
	Kind    string                `json:"kind"`
	From    tablename.Name        `json:"from,omitzero"`
	To      tablename.Name        `json:"to"`
	Renamed []event.RenamedColumn `json:"renamed,omitempty"`
	Added   []string              `json:"added,omitempty"`
	Columns []string              `json:"columns,omitempty"` // all that From or the dropped table has, if known and To may have others
	Guessed bool                  `json:"guessed,omitempty"` // only the columns suggest this copy; see backups.go
	At      *version              `json:"at,omitempty"`      // only its position is set; nil: before every reader

	Generated ddl.Generated `json:"generated,omitempty"` // the generated columns that the statement defines; see generated.go
	Unsure    bool          `json:"unsure,omitempty"`    // it may have left them as they were

	// These marks concern only exclusions and filters; see origins.go.
	Likely   bool `json:"likely,omitempty"`   // the columns single out this guess; see row_sources.go
	Existing bool `json:"existing,omitempty"` // the copy went into a table that has other rows
	Replaces bool `json:"replaces,omitempty"` // the table takes the place of an earlier one of its name
	Repeats  bool `json:"repeats,omitempty"`  // that one had the same origin, and took over from none
	Empty    bool `json:"empty,omitempty"`    // the original had no rows; see empty.go

	// OwnDeletes means that the copy inherits no skip of deletes. The steps of 1.0 lack it, and keep their meaning (I5).
	OwnDeletes bool `json:"own_deletes,omitempty"`

	ambiguous bool // until it is recorded: another table explains this guess as well
	index     int
	listed    bool // until a drop is recorded: the roster had its table, and nothing else will show that
}

// leavesEmpty reports whether the step's name has no data afterwards.
func (s *step) leavesEmpty() bool { return s.creates() || s.Kind == stepDrop }

func (s *step) creates() bool { return s.Kind == stepCreate || s.Kind == stepRecreate }

// equals reports whether two steps have the same effect.
func (s *step) equals(o *step) bool {
	sameTables := s.Kind == o.Kind && s.From == o.From && s.To == o.To && s.Guessed == o.Guessed
	return sameTables && slices.Equal(s.Renamed, o.Renamed) && slices.Equal(s.Added, o.Added) && maps.EqualFunc(s.Generated, o.Generated, slices.Equal)
}

// lineage records renames and copies in binlog order (I16). It outlives the
// definitions, because it cannot be looked up again. Its lock is taken last.
type lineage struct {
	mu     sync.Mutex
	steps  []*step
	byName map[tablename.Name][]*step // those to a name, and the renames from it
	last   map[string]*step           // of each statement, by placeOf

	text    []byte // the JSON of steps[:encoded]
	encoded int

	// The binlog between these has been searched for later names.
	tracedFrom, tracedTo event.Position
	rules                tracedRules

	ruled      ruledTables // of column rules
	rowRuled   ruledTables // of exclusions and filters
	exclusions ruledTables
	revision   int // rises if any table's rules may have changed without a statement
	shown      shownGenerated
	suspects   map[tablename.Name][]string // see suspects.go
}

// set replaces all steps. l.mu is held.
func (l *lineage) set(steps []*step) {
	l.steps = nil
	l.byName = map[tablename.Name][]*step{}
	l.last = map[string]*step{}
	l.forgetText()
	for _, s := range steps {
		l.append(s)
	}
}

// forgetText makes the next save encode all steps. l.mu is held.
func (l *lineage) forgetText() {
	l.text = nil
	l.encoded = 0
}

func (l *lineage) append(s *step) {
	if s.Kind == stepRename && len(l.byName[s.To]) > 0 {
		s.Replaces = true // pruning may remove those steps
	}
	s.index, l.steps = len(l.steps), append(l.steps, s)
	l.byName[s.To] = append(l.byName[s.To], s)
	if s.Kind == stepRename && s.From != s.To {
		l.byName[s.From] = append(l.byName[s.From], s)
	}
	if s.At != nil {
		l.last[s.At.place()] = s
	}
}

// indexOf returns the index of a step, or -1 for nil. l.mu is held.
func indexOf(s *step) int {
	if s == nil {
		return -1
	}
	return s.index
}

// reached returns the last step before a position, or nil.
func (l *lineage) reached(pos *event.Position) *step {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range slices.Backward(l.steps) {
		if s.At == nil || s.At.within(pos) {
			return s
		}
		hasGTIDs := !s.At.GTID.IsZero() || !s.At.GTIDs.IsEmpty()
		if byGTID := hasGTIDs && !pos.GTIDs.IsEmpty(); !byGTID && s.At.Server != pos.ServerUUID {
			return s // it was read on a former server
		}
	}
	return nil
}

// after returns the steps that follow one, which may be nil.
func (l *lineage) after(s *step) []*step {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.steps[min(indexOf(s)+1, len(l.steps)):])
}

// record adds the steps of a new statement after the last step that a reader has
// passed. It returns the new last step, and the number of steps added or marked.
func (l *lineage) record(after *step, at *version, steps []*step, follows func(schema string) bool) (*step, int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	marked := 0
	if known := l.last[at.place()]; known != nil {
		if known.index > indexOf(after) {
			after = known
		}
		// A scan ahead has recorded the statement, but may have lacked the definitions for a guess or a mark.
		steps = slices.DeleteFunc(steps, func(s *step) bool {
			recorded := l.recorded(s, at)
			if recorded != nil && recorded.takeMarks(s) {
				marked++
				l.forgetText()
			}
			return !s.Guessed || recorded != nil
		})
	}
	matters := func(s *step) bool { return l.matters(s, after, follows) }
	steps = slices.DeleteFunc(steps, func(s *step) bool { return s.Kind == stepDrop && !matters(s) })
	if !slices.ContainsFunc(steps, matters) {
		return after, marked
	}
	for _, s := range steps {
		s.At = at
		s.listed = false
		s.OwnDeletes = s.Kind == stepCopy && !isJunction(s.From) && !isJunction(s.To)
		if s.Kind == stepRecreate && l.copiesToVacantName(s.To, steps, after) {
			s.Kind = stepCreate
		}
	}
	if i := min(indexOf(after)+1, len(l.steps)); i < len(l.steps) {
		l.set(slices.Insert(l.steps, i, steps...))
	} else {
		for _, s := range steps {
			l.append(s)
		}
	}
	return steps[len(steps)-1], len(steps) + marked
}

// recorded returns the step of a statement that has the effect of s, or nil. l.mu is held.
func (l *lineage) recorded(s *step, at *version) *step {
	for _, o := range slices.Backward(l.byName[s.To]) {
		equal := s.equals(o) && slices.Equal(s.Columns, o.Columns)
		bothCreate := s.creates() && o.creates()
		same := equal || bothCreate
		ofStatement := o.At != nil && o.At.place() == at.place()
		if same && ofStatement {
			return o
		}
	}
	return nil
}

// takeMarks adds the marks of another step, and reports whether any was new.
func (s *step) takeMarks(o *step) bool {
	before := s.marks()
	s.Likely = s.Likely || o.Likely
	s.Existing = s.Existing || o.Existing
	s.Replaces = s.Replaces || o.Replaces
	s.Empty = s.Empty || o.Empty
	return s.marks() != before
}

func (s *step) marks() [4]bool { return [4]bool{s.Likely, s.Existing, s.Replaces, s.Empty} }

// copiesToVacantName reports whether a statement creates a copy under a name that is new, or whose
// table was renamed away. Migrations use one such name for the copies of many tables, and
// the rules of each would otherwise spread to all the others. A guess ends no rule. l.mu is held.
func (l *lineage) copiesToVacantName(n tablename.Name, statement []*step, after *step) bool {
	last := l.lastOf(n, after)
	vacant := last == nil || last.To != n
	return vacant && slices.ContainsFunc(statement, func(s *step) bool { return s.Kind == stepCopy && !s.Guessed })
}

// matters reports whether a step that follows another can affect the aliases of a
// captured table. l.mu is held.
func (l *lineage) matters(s, after *step, follows func(schema string) bool) bool {
	last := l.lastOf(s.To, after)
	switch {
	case l.changesInputs(s, after):
		return last != nil || follows(s.To.Schema)
	case len(s.Generated) > 0:
		return false
	case s.Kind == stepDrop:
		hasData := last != nil && last.To == s.To && !last.leavesEmpty()
		mayBeHeldBack := last != nil && last.creates() && last.Replaces && len(l.rowRuled) > 0
		return hasData || mayBeHeldBack || s.listed
	case s.creates(), s.Kind == stepColumns && len(s.Renamed) == 0:
		return last != nil && !last.creates()
	case s.Kind == stepCopy && last != nil && !s.Guessed:
		// Applications repeat CREATE TABLE IF NOT EXISTS ... LIKE.
		return last.Kind != stepCopy || last.From != s.From
	}
	hasLineage := len(l.byName[s.To])+len(l.byName[s.From]) > 0
	fromFollowed := s.From.Schema != "" && follows(s.From.Schema)
	return hasLineage || fromFollowed || follows(s.To.Schema)
}

// unplace makes all steps precede every reader, because their binlog is gone.
func (l *lineage) unplace() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.steps {
		s.At = nil
	}
	clear(l.last)
	l.forgetText()
	l.tracedFrom, l.tracedTo = event.Position{}, event.Position{}
	l.rules = tracedRules{}
}

// clear removes all steps.
func (l *lineage) clear() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.set(nil)
	l.shown = shownGenerated{tables: map[tablename.Name]ddl.Generated{}}
}

func (l *lineage) len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.steps)
}

// appendSaved appends savedHistory.Generated and savedHistory.Lineage, unless they are empty.
func (l *lineage) appendSaved(dst []byte) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	dst = l.shown.appendSaved(dst)
	if len(l.steps) == 0 {
		return dst
	}
	l.text, l.encoded = appendItems(l.text, l.steps[l.encoded:]), len(l.steps)
	dst = append(dst, `,"lineage":[`...)
	return closeArray(append(dst, l.text...))
}

// saved returns a copy of the steps.
func (l *lineage) saved() (steps []step) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.steps {
		steps = append(steps, *s)
	}
	return steps
}

// adopt adds saved steps, before its own, and reports whether any were new.
func (l *lineage) adopt(saved []step) (bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var steps []*step
	for i := range saved {
		s := &saved[i]
		if s.To.Table == "" || (s.Kind == stepCopy || s.Kind == stepRename) && s.From.Table == "" {
			return false, errors.New("invalid record of lineage")
		}
		if !slices.ContainsFunc(l.byName[s.To], s.equals) {
			steps = append(steps, s)
		}
	}
	l.set(append(steps, l.steps...))
	l.revision++
	return len(steps) > 0, nil
}

// of returns the lineage of the table that has a name after a step, which may be nil.
func (l *lineage) of(n tablename.Name, after *step) tableLineage {
	l.mu.Lock()
	defer l.mu.Unlock()
	return tableLineage{l, n, l.lastOf(n, after)}
}

// lastOf returns the last step of a name up to another step, or nil. l.mu is held.
func (l *lineage) lastOf(n tablename.Name, after *step) *step {
	list := l.byName[n]
	i, _ := slices.BinarySearchFunc(list, indexOf(after)+1, func(s *step, index int) int { return cmp.Compare(s.index, index) })
	if i == 0 {
		return nil
	}
	return list[i-1]
}

// Lineage returns the lineage of a table as of the newest known statement. The
// history must be loaded.
func (h *History) Lineage(n tablename.Name) event.Lineage {
	l := &h.lineage
	l.mu.Lock()
	defer l.mu.Unlock()
	t := tableLineage{l: l, name: n}
	if list := l.byName[n]; len(list) > 0 {
		t.last = list[len(list)-1]
	}
	return t
}

// WithoutDefinitions reduces a saved history to what rules need. It returns nil if
// that is nothing, or if the data is corrupt.
func WithoutDefinitions(data []byte) []byte {
	h := NewHistory(nil)
	if h.decode(data) != nil {
		return nil
	}
	h.Forget(tablename.Name{})
	if len(h.lineage.steps)+len(h.lineage.suspects) == 0 && h.servers.roster == nil {
		return nil
	}
	data, _ = h.encode(nil) // it is smaller than the input
	return data
}
