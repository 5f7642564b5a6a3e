package schema

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// A generated column can repeat a protected value (I16), so the lineage also knows which columns
// are computed from which. Definitions cannot hold that: schema: log has none, and the column is
// a plain one in the result of CREATE TABLE ... SELECT.
//
// A statement that defines a generated column gives a step. What information_schema shows has no
// position, so it applies where a walk back finds no step that defines the column.

// shownGenerated has the generated columns that information_schema has ever shown. lineage.mu guards it.
type shownGenerated struct {
	tables  map[tablename.Name]ddl.Generated
	listed  bool   // all captured databases were read, which release 0.9 did not do
	derived bool   // that included the derived inputs, which release 1.0 did not know
	text    []byte // the JSON of savedGenerated, or nil if it is outdated
}

type savedGenerated struct {
	Listed  bool             `json:"listed,omitempty"`
	Derived bool             `json:"derived,omitempty"`
	Tables  []generatedTable `json:"tables,omitempty"`
}

type generatedTable struct {
	tablename.Name
	Columns ddl.Generated `json:"columns"`
}

// appendSaved appends a comma and savedHistory.Generated, unless that is empty.
func (g *shownGenerated) appendSaved(dst []byte) []byte {
	if !g.listed && len(g.tables) == 0 {
		return dst
	}
	if g.text == nil {
		saved := savedGenerated{Listed: g.listed, Derived: g.derived}
		for _, n := range slices.SortedFunc(maps.Keys(g.tables), tablename.Compare) {
			saved.Tables = append(saved.Tables, generatedTable{n, g.tables[n]})
		}
		g.text, _ = json.Marshal(saved) // plain data
	}
	return append(append(dst, `,"generated":`...), g.text...)
}

// loadGenerated adds saved columns to those that were shown before the history was loaded.
func (l *lineage) loadGenerated(saved savedGenerated) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.shown.listed = saved.Listed
	l.shown.derived = saved.Derived
	l.shown.text = nil
	earlier := l.shown.tables
	l.shown.tables = map[tablename.Name]ddl.Generated{}
	for _, t := range saved.Tables {
		l.shown.tables[t.Name] = t.Columns
	}
	for n, columns := range earlier {
		l.show(n, columns)
	}
}

// ShowGenerated records the generated columns that information_schema shows for a table.
func (h *History) ShowGenerated(n tablename.Name, columns ddl.Generated) {
	h.mu.Lock()
	defer h.mu.Unlock()
	l := &h.lineage
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.show(n, columns) {
		h.saver.hasDigest = h.saver.hasDigest || l.rules.Digest != ""
		h.saver.changed()
	}
}

// show reports whether anything was new. l.mu is held.
func (l *lineage) show(n tablename.Name, columns ddl.Generated) (changed bool) {
	for column, inputs := range columns {
		if known := l.shown.tables[n]; !lists.ContainsAll(known[column], inputs) {
			l.shown.tables[n] = withInputs(known, column, inputs)
			l.shown.text = nil
			changed = true
		}
		// The step may come from release 0.9, or a later statement may have been missed.
		for _, s := range slices.Backward(l.byName[n]) {
			if !s.defines(column) && !s.defines(ddl.ColumnOf(column)) {
				continue
			}
			if !lists.ContainsAll(s.Generated[column], inputs) {
				s.Generated = withInputs(s.Generated, column, inputs)
				l.forgetText()
				changed = true
			}
			break
		}
	}
	return changed
}

func withInputs(known ddl.Generated, column string, inputs []string) ddl.Generated {
	all := ddl.Generated{}
	maps.Copy(all, known)
	all[column] = union(known[column], inputs)
	return all
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// GeneratedListed reports whether [History.SetGeneratedListed] was ever called. The history must be loaded.
func (h *History) GeneratedListed() bool {
	h.lineage.mu.Lock()
	defer h.lineage.mu.Unlock()
	return h.lineage.shown.listed && h.lineage.shown.derived
}

// SetGeneratedListed records that [History.ShowGenerated] was called for all captured tables.
func (h *History) SetGeneratedListed() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lineage.mu.Lock()
	defer h.lineage.mu.Unlock()
	h.lineage.shown.listed = true
	h.lineage.shown.derived = true
	h.lineage.shown.text = nil
	h.saver.hasDigest = true
	h.saver.changed()
}

var conditional = regexp.MustCompile(`(?i)\bIF\s+(NOT\s+)?EXISTS\b`)

// generationOf returns the step for the generated columns of a statement, which follows its other steps.
func generationOf(st *ddl.Statement, srv ddl.Server, about *event.Statement) []*step {
	c := about.First()
	if c.Object != event.ObjectTable {
		return nil
	}
	columns := ddl.DeclaredGenerated(st, srv)
	if len(columns) == 0 {
		return nil
	}
	if i := slices.IndexFunc(about.Changes, func(c event.Change) bool { return c.Action == event.ActionRename }); i >= 0 {
		c = about.Changes[i]
	}
	unsure := st.Error != 0 || st.Temporary || conditional.MatchString(st.Text)
	return []*step{{Kind: stepColumns, To: c.Target(), Generated: columns, Unsure: unsure}}
}

// defines reports whether a column has new values after the step, so that earlier inputs do not count.
func (s *step) defines(column string) bool {
	_, generated := s.Generated[column]
	recomputed := generated && !s.Unsure
	return recomputed || trail{column: column}.isAmong(s.Added)
}

// changesInputs reports whether a step that follows another can affect the inputs of a column. l.mu is held.
func (l *lineage) changesInputs(s, after *step) bool {
	w := newInputWalk(l, false, true)
	for key, inputs := range s.Generated {
		// Applications repeat CREATE TABLE IF NOT EXISTS.
		if !s.Unsure || !lists.ContainsAll(w.back(s.To, ddl.ColumnOf(key), indexOf(after)+1), inputs) {
			return true
		}
	}
	return slices.ContainsFunc(s.Added, func(column string) bool { return w.of(l.shown.tables[s.To], strings.ToLower(column)) != nil })
}

// Inputs returns the columns that the values of a column are computed from, in lower case. For a copy
// they are those of its original, so it may lack them. A renamed input has both names. With ever,
// the column's earlier definitions count too.
func (t tableLineage) Inputs(column string, ever bool) []string {
	return t.inputs(column, newInputWalk(t.l, ever, true))
}

// GeneratedInputs is Inputs without the derived ones; see [ddl.Generated].
func (t tableLineage) GeneratedInputs(column string, ever bool) []string {
	return t.inputs(column, newInputWalk(t.l, ever, false))
}

func (t tableLineage) inputs(column string, w inputWalk) []string {
	l := t.l
	l.mu.Lock()
	defer l.mu.Unlock()
	column = strings.ToLower(column)
	at := indexOf(t.last)
	inputs := w.back(t.name, column, at+1)
	if len(l.byName[t.name]) == 0 {
		return inputs
	}
	// information_schema may know only the names that follow in the backlog.
	later := &walk{l: l, seen: map[trail]bool{}, visited: map[visit]bool{}}
	start := trail{table: t.name, column: column}
	later.seen[start] = true
	later.forward(start, at)
	for _, a := range later.found {
		if !a.Dropped {
			inputs = union(inputs, w.of(l.shown.tables[a.TableName()], strings.ToLower(a.Column)))
		}
	}
	for _, s := range slices.Backward(l.byName[t.name]) {
		if s.index > at {
			inputs = withNames(inputs, s, trail.before)
		}
	}
	return inputs
}

// withNames adds the names that some columns have on the other side of a step.
func withNames(columns []string, s *step, cross func(trail, *step) trail) []string {
	var others []string
	for _, column := range columns {
		others = append(others, strings.ToLower(cross(trail{column: column}, s).column))
	}
	return union(columns, others)
}

// inputWalk finds the inputs of columns. l.mu is held.
type inputWalk struct {
	l       *lineage
	ever    bool
	derived bool
	known   map[visit][]string // each swap doubles the paths to earlier steps
}

func newInputWalk(l *lineage, ever, derived bool) inputWalk {
	return inputWalk{l, ever, derived, map[visit][]string{}}
}

func (w inputWalk) of(g ddl.Generated, column string) []string { return g.Inputs(column, w.derived) }

// back returns the inputs that a column has before the step with an index. A column that was
// generated keeps them when it becomes a plain one, because it also keeps its values.
func (w inputWalk) back(n tablename.Name, column string, before int) (inputs []string) {
	shown := w.of(w.l.shown.tables[n], column)
	s := w.l.lastOf(n, &step{index: before - 1})
	if s == nil || s.Kind == stepCreate {
		return shown
	}
	if s.defines(column) && !w.ever {
		return w.of(s.Generated, column)
	}
	t := trail{table: n, column: column}
	here := visit{trail: t, step: s}
	if inputs, done := w.known[here]; done {
		return inputs
	}
	former := strings.ToLower(t.before(s).column)
	inputs = withNames(w.back(n, former, s.index), s, trail.after)
	switch {
	case former != column:
		inputs = union(inputs, shown)
	case s.Kind == stepColumns:
		inputs = union(inputs, w.of(s.Generated, column))
	case s.To == n && !s.leavesEmpty() && !t.isMissingFrom(s):
		inputs = union(inputs, w.back(s.From, column, s.index))
	}
	w.known[here] = inputs
	return inputs
}

// generating returns the names that may have generated columns, or their values. l.mu is held.
func (l *lineage) generating() map[tablename.Name]bool {
	names := map[tablename.Name]bool{}
	for n := range l.shown.tables {
		names[n] = true
	}
	for _, s := range l.steps {
		if names[s.From] || len(s.Generated) > 0 {
			names[s.To] = true
		}
	}
	return names
}

// pruneShown forgets the tables that are gone, unless a step leads to them. l.mu is held.
func (l *lineage) pruneShown(gone func(tablename.Name) bool) {
	origins := map[tablename.Name]bool{}
	for _, s := range l.steps {
		origins[s.From] = true
	}
	maps.DeleteFunc(l.shown.tables, func(n tablename.Name, _ ddl.Generated) bool { return gone(n) && !origins[n] && l.byName[n] == nil })
	l.shown.text = nil
}
