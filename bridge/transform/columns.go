package transform

import (
	"bytes"
	"maps"
	"regexp"
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// ColumnRule removes, obscures, renames or computes columns. All rules that match a table apply.
type ColumnRule struct {
	Table    string         `json:"table"`
	Include  []string       `json:"include,omitempty"`
	Exclude  []string       `json:"exclude,omitempty"`
	Mask     []string       `json:"mask,omitempty"`
	Hash     []string       `json:"hash,omitempty"`
	Truncate map[string]int `json:"truncate,omitempty"`
	Keep     []string       `json:"keep,omitempty"` // generated columns that stay although an input is hidden

	IfExists      bool `json:"if_exists,omitempty"`  // named columns may be missing
	ClearKey      bool `json:"clear_key,omitempty"`  // message keys keep the original values
	NoInherit     bool `json:"no_inherit,omitempty"` // the table inherits no rule
	MaskLength    int  `json:"mask_length,omitempty"`
	TruncateUTF16 bool `json:"truncate_utf16,omitempty"`

	HashFormat    string `json:"hash_format,omitempty"`    // hmac (default), debezium or debezium_v2
	HashAlgorithm string `json:"hash_algorithm,omitempty"` // sha-256 by default
	HashSecret    string `json:"-"`
	SecretCheck   string `json:"secret_check,omitempty"` // derived from HashSecret and saved in its place

	Rename     map[string]string `json:"rename,omitempty"`     // published names, by source name
	Compute    map[string]string `json:"compute,omitempty"`    // CEL expressions, by the name of their result
	Compatible bool              `json:"compatible,omitempty"` // both act like Connect's transforms of the value

	earlier      bool // see Rules.Earlier
	omitsDerived bool // see Rules.WithoutDerived
}

// action is what happens to a column. Of two actions, the higher one wins.
type action uint8

const (
	included action = iota
	truncated
	hashed
	masked
	omitted // by an include list
	excluded
)

var actionFields = [...]string{included: "include", truncated: "truncate", hashed: "hash", masked: "mask", omitted: "include", excluded: "exclude"}

type columnRule struct {
	ColumnRule
	entry
	selectors []selector
	kept      []*regexp.Regexp // see compileKept
	mask      []byte
	hasher    *hasher

	expressions []expression
}

// selector is one name in one of a rule's lists.
type selector struct {
	treatment
	name    string
	pattern *regexp.Regexp
	via     *event.Alias // if set, pattern is a column that the rule names as this alias
}

// missingFrom reports whether t lacks a column that the selector requires. A
// table that the rule spells in another case may be a different one.
func (s selector) missingFrom(t *event.Table) bool {
	return !s.rule.IfExists && !slices.ContainsFunc(t.Columns, func(c event.Column) bool { return s.pattern.MatchString(c.Name) }) &&
		!s.rule.missesByCase(t)
}

func (s selector) isGuessed() bool { return s.guessed }

func (s selector) unknownColumn(t *event.Table) error {
	return s.errorf("unknown column %q (the table has %s)", s.name, listColumns(t)).
		WithFix("correct the name; " +
			"if some tables or older rows lack the column, list all its names and set if_exists: true")
}

// treatment is an action with its settings. The zero value keeps a column.
type treatment struct {
	action action
	length int // for truncated and hashed; a hash of length 0 is whole
	rule   *columnRule

	// orRemove removes a column whose type does not suit the action. A rule that has outlived
	// its table may meet unrelated data, which is no reason to stop.
	orRemove bool

	// guessed means that the table may be no copy at all. Such a treatment never causes an error.
	guessed bool
}

func (t treatment) errorf(format string, args ...any) *errcode.Message {
	return t.rule.errorf(actionFields[t.action], format, args...)
}

// same reports whether both produce the same values.
func (t treatment) same(o treatment) bool {
	switch {
	case t.action != o.action || t.length != o.length:
		return false
	case t.action == masked:
		return t.rule.MaskLength == o.rule.MaskLength
	case t.action == hashed:
		return t.rule.hasher.id == o.rule.hasher.id
	}
	return t.action != truncated || t.rule.TruncateUTF16 == o.rule.TruncateUTF16
}

func newColumnRule(spec ColumnRule, e entry) (r *columnRule, err error) {
	r = &columnRule{ColumnRule: spec, entry: e, mask: bytes.Repeat([]byte{'*'}, max(spec.MaskLength, 0))}
	lists := [...][]string{included: r.Include, truncated: slices.Sorted(maps.Keys(r.Truncate)), hashed: r.Hash, masked: r.Mask, excluded: r.Exclude}
	for a, names := range lists {
		for _, name := range names {
			s := selector{action: action(a), rule: r, name: name}
			if s.action == truncated {
				s.length = max(r.Truncate[name], 0)
			}
			if s.pattern, err = columnPattern(name); err != nil {
				return nil, s.errorf("%q is not a column name", name)
			}
			r.selectors = append(r.selectors, s)
		}
	}
	if err := r.compileKept(); err != nil {
		return nil, err
	}
	if r.hasher, err = newHasher(r); err != nil {
		return nil, err
	}
	if err := r.protectTables(r.Table); err != nil {
		return nil, err
	}
	return r, r.compileExpressions()
}

// Protects reports whether a rule removes or alters the values of a column, even
// if message keys keep them. p may be nil.
func (p *Program) Protects(t *event.Table, column string) bool {
	return p != nil && treatmentOf(column, append(p.selectors(t), p.capture.exclusions(t)...)).action != included
}

// treatmentOf returns the strongest treatment that applies to a column.
func treatmentOf(column string, selectors []selector) (strongest treatment) {
	var includer *columnRule
	listed := false
	for _, s := range selectors {
		switch match := s.pattern.MatchString(column); {
		case s.action == included:
			includer, listed = s.rule, listed || match
		case match && (s.action > strongest.action || s.action == strongest.action && s.length < strongest.length):
			strongest = s.treatment
		}
	}
	if includer != nil && !listed && strongest.action < omitted {
		return treatment{action: omitted, rule: includer}
	}
	return strongest
}

// Columns turns a source row into the rows that the codec sees. A nil
// projection stands for the source row itself.
type Columns struct {
	Key   *Projection // has only the columns of the message key
	Value *Projection
}

// Columns binds the column rules to t. key indexes the columns of the message key.
func (p *Program) Columns(t *event.Table, key []int, to Routing) (c Columns, err error) {
	selectors := p.selectors(t)
	for _, s := range missing(selectors, t) {
		if !p.destinationRemoves(t, s.name) {
			return c, s.unknownColumn(t)
		}
	}
	unsaved, err := unsavedSelectors(t, key)
	if err != nil {
		return c, err
	}
	selectors = slices.Concat(selectors, p.capture.exclusions(t), unsaved)
	shape, err := p.reshape(t, key, selectors)
	if err != nil {
		return c, err
	}
	selectors = append(selectors, shape.removed...)
	if len(selectors)+len(shape.valueNames)+len(shape.computed) > 0 || to.SchemaName != "" {
		if c.Value, err = projectValue(t, key, selectors, &shape, to); err != nil {
			return c, err
		}
	}
	if len(key) > 0 && (c.Value != nil || to.KeyField != "") {
		c.Key, err = projectKey(t, key, selectors, &shape, to)
	}
	return c, err
}

func projectValue(t *event.Table, key []int, selectors []selector, shape *reshaping, to Routing) (*Projection, error) {
	p := newProjection(t, to)
	for i := range t.Columns {
		column := &t.Columns[i]
		how := treatmentOf(column.Name, selectors)
		if how.action >= omitted {
			continue
		}
		// A shortened hash could make keys collide, and the value must match the key.
		if how.action == hashed && (how.rule.ClearKey || !slices.Contains(key, i)) {
			how.length = how.rule.hasher.lengthFor(column)
		}
		if err := p.add(i, column, how); err != nil && !how.orRemove {
			return nil, err
		}
	}
	if len(p.from) == 0 {
		if !slices.ContainsFunc(selectors, selector.isGuessed) {
			return nil, treatmentOf(t.Columns[0].Name, selectors).errorf("no column is left").WithFix("exclude the table in the sink's tables")
		}
		// A row needs a column, so the first remains as an empty string.
		if err := p.add(0, &event.Column{Name: t.Columns[0].Name, Class: event.ClassText}, treatment{action: masked, rule: &columnRule{}}); err != nil {
			return nil, err
		}
	}
	if err := shape.applyToValue(p, t); err != nil {
		return nil, err
	}
	p.onlyRenames = len(p.from) == len(t.Columns) && len(p.edits)+len(p.computed) == 0
	p.Key = p.indexes(key)
	if kept := p.indexes(t.Key); len(kept) == len(t.Key) {
		p.Table.Key = kept
	}
	return p, p.Table.Compile()
}

// GuessHidesKey reports whether a table must go without its message key, because one of those
// columns is hidden in a guessed copy, or is computed from a hidden one.
func (p *Program) GuessHidesKey(t *event.Table, key []int) bool {
	selectors := forKeys(append(p.selectors(t), p.capture.exclusions(t)...))
	return slices.ContainsFunc(key, func(i int) bool {
		how := treatmentOf(t.Columns[i].Name, selectors)
		if how.guessed && how.action == hashed {
			_, err := editedColumn(&t.Columns[i], how)
			return err != nil
		}
		return how.guessed
	})
}

// GuessRemoves reports whether the destination's rules remove such a column from a guessed copy, or as a generated one.
func (p *Program) GuessRemoves(t *event.Table, column string) bool {
	probe := event.Table{Schema: t.Schema, Name: t.Name, Caseless: t.Caseless, Lineage: t.Lineage, Columns: []event.Column{{Name: column}}}
	how := treatmentOf(column, p.capture.applied.selectors(&probe))
	return how.guessed && how.action >= omitted
}

// forKeys returns the selectors that apply to message keys.
func forKeys(selectors []selector) []selector {
	return slices.DeleteFunc(slices.Clone(selectors), func(s selector) bool { return s.rule.ClearKey })
}

func projectKey(t *event.Table, key []int, selectors []selector, shape *reshaping, to Routing) (*Projection, error) {
	selectors = forKeys(selectors)
	p := newProjection(t, to)
	for _, i := range key {
		column := &t.Columns[i]
		how := treatmentOf(column.Name, selectors)
		if how.action != included && how.action != hashed {
			return nil, how.errorf("the message key needs column %q", column.Name).
				WithFix("keep or hash the column, choose other key_columns, " +
					"or set clear_key: true to publish it in keys only")
		}
		if err := p.add(i, column, how); err != nil {
			return nil, err
		}
	}
	p.Names = shape.keyNames
	p.Names.apply(p.Table)
	if err := shape.checkNames(p.Table); err != nil {
		return nil, err
	}
	if to.KeyField != "" {
		if FindColumn(p.Table, to.KeyField) >= 0 {
			return nil, to.route.errorf("key_field", "%q collides with a key column", to.KeyField).WithFix("choose another name")
		}
		p.Table.Columns = append(p.Table.Columns, textColumn(to.KeyField, len(to.keyValue)))
		p.origin = []byte(to.keyValue)
	}
	for i := range p.Table.Columns {
		p.Key = append(p.Key, i)
	}
	p.Table.Key = p.Key
	return p, p.Table.Compile()
}
