package transform

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/event"
)

// FilterRule selects the changes to publish. All rules that match a table apply.
type FilterRule struct {
	Table string   `json:"table,omitempty"`
	Skip  []string `json:"skip,omitempty"`  // insert, update, delete or snapshot
	Where string   `json:"where,omitempty"` // a CEL expression over the columns

	SkipWhere string `json:"skip_where,omitempty"` // limits Skip to the rows that meet it
	IfExists  bool   `json:"if_exists,omitempty"`  // a condition is ignored for tables that never had its columns
	NoInherit bool   `json:"no_inherit,omitempty"` // the table has none of its originals' filters

	legacy bool // Where was saved with semantics 1
}

// IdentifyFilters returns texts whose hash is stored, so unused fields must not change them.
func IdentifyFilters(rules []FilterRule) (texts []string) {
	for _, r := range rules {
		text := fmt.Sprintf("{%s %s %s %t}", r.Table, r.Skip, r.Where, r.legacy)
		if r.SkipWhere != "" || r.IfExists {
			text += fmt.Sprint(r.SkipWhere, r.IfExists)
		}
		if r.NoInherit {
			text += "no_inherit"
		}
		texts = append(texts, text)
	}
	return texts
}

// snapshotOp indexes snapshot rows, next to the event.Op values.
const snapshotOp = 0

var operations = []string{snapshotOp: "snapshot", event.Insert: "insert", event.Update: "update", event.Delete: "delete"}

type filterRule struct {
	FilterRule
	entry
	earlier bool // it is one of the EarlierFilters
	saved   bool // by a release that accepted ENUM and SET values in another letter case; see Rules.ByName

	field     string      // the configuration key of Where
	columns   []string    // those that Where names
	skipWhere *filterRule // has SkipWhere as its Where
}

func newFilterRule(spec FilterRule, e entry) (*filterRule, error) {
	r := &filterRule{FilterRule: spec, entry: e, field: "where"}
	for _, name := range r.Skip {
		if !slices.Contains(operations, name) {
			return nil, r.errorf("skip", "unknown operation %q", name)
		}
	}
	r.skipWhere = &filterRule{Where: r.SkipWhere, IfExists: r.IfExists, entry: e, field: "skip_where"}
	return r, cmp.Or(r.compile(), r.skipWhere.compile(), r.protectTables(r.Table))
}

// compile checks the syntax of the condition, and finds its columns.
func (r *filterRule) compile() error {
	if r.Where == "" {
		return nil
	}
	_, tree, err := r.parse()
	if err == nil {
		b := newBinder(new(event.Table), r, tree.NativeRep())
		b.bind(tree.NativeRep().Expr())
		r.columns = b.unknown
	}
	return err
}

// Filter selects changes of one table.
type Filter struct {
	skip       [event.Delete + 1][]*condition // a nil condition skips every row
	conditions []*condition
	warnings   []Warning
}

// Filter returns nil if no rule matches t.
func (p *Program) Filter(t *event.Table, earlier EarlierFilters) (f *Filter, err error) {
	bind := func(r *filterRule) (*condition, error) {
		if r.Where == "" || p.ignores(r, t) {
			return nil, nil
		}
		rule := *r
		rule.saved = p.byName
		c, err := earlier.bind(rule, t)
		if err != nil {
			return nil, err
		}
		for _, w := range c.warnings {
			f.warnings = append(f.warnings, Warning{r.locate(r.field) + ": " + w.Problem, w.Fix})
		}
		return c, nil
	}
	for _, r := range p.filtersOf(t) {
		if f == nil {
			f = new(Filter)
		}
		where, whereErr := bind(r)
		skipWhere, skipErr := bind(r.skipWhere)
		if err := cmp.Or(whereErr, skipErr); err != nil {
			return nil, err
		}
		if where != nil {
			f.conditions = append(f.conditions, where)
		}
		if r.SkipWhere != "" && skipWhere == nil {
			continue
		}
		for _, name := range r.Skip {
			op := slices.Index(operations, name)
			f.skip[op] = append(f.skip[op], skipWhere)
		}
	}
	return f, nil
}

// Skips reports whether f, which may be nil, skips any streamed changes with op.
func (f *Filter) Skips(op event.Op) bool { return f != nil && len(f.skip[op]) > 0 }

// SkipsSnapshots reports whether f, which may be nil, skips any snapshot rows.
func (f *Filter) SkipsSnapshots() bool { return f.Skips(snapshotOp) }

// HasConditions reports whether f, which may be nil, selects rows by value.
func (f *Filter) HasConditions() bool { return f != nil && len(f.conditions) > 0 }

// Apply returns the change to publish for r, or nil. An update becomes an
// insert if the row enters the filter, and a delete if it leaves.
func (f *Filter) Apply(r *event.Row, b *Buffer) (*event.Row, error) {
	is, err := f.matches(r, b)
	was := is
	if err == nil && r.Op == event.Update && len(f.conditions) > 0 {
		b.row = *r
		b.row.Op, b.row.After = event.Delete, nil
		was, err = f.matches(&b.row, b)
	}
	switch {
	case err != nil || !was && !is:
		return nil, err
	case !is:
		r = &b.row
	case !was:
		b.after = b.after[:0]
		for i := range r.After {
			v := NewestValue(r, i)
			if v.IsAbsent() && v.Column().Virtual == event.VirtualNone {
				return nil, missingFromImage(&f.conditions[0].rule.entry, "where", v.Column())
			}
			b.after = append(b.after, *v)
		}
		r = &b.row
		r.Op, r.Before, r.After = event.Insert, nil, b.after
	}
	if skipped, err := f.SkipsRow(r, b); skipped || err != nil {
		return nil, err
	}
	return r, nil
}

// SkipsRow reports whether f, which may be nil, skips r's operation for that row.
func (f *Filter) SkipsRow(r *event.Row, b *Buffer) (bool, error) {
	if f == nil {
		return false, nil
	}
	op := r.Op
	if r.Event.Snapshot() != nil && op == event.Insert {
		op = snapshotOp
	}
	for _, c := range f.skip[op] {
		if c == nil {
			return true, nil
		}
		if met, err := c.evaluate(r, &b.variables); met || err != nil {
			return met, err
		}
	}
	return false, nil
}

func (f *Filter) matches(r *event.Row, b *Buffer) (bool, error) {
	for _, c := range f.conditions {
		if ok, err := c.evaluate(r, &b.variables); !ok {
			return false, err
		}
	}
	return true, nil
}
