package transform

import (
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/toolcopy"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// Rules are the rules of one sink. Their JSON is a stored format: add fields
// only with omitempty.
type Rules struct {
	Columns      []ColumnRule    `json:"columns,omitempty"`
	Routes       []Route         `json:"routes,omitempty"`
	Partitioning []PartitionRule `json:"partitioning,omitempty"`
	Filters      []FilterRule    `json:"filters,omitempty"`
	Outbox       []OutboxRule    `json:"outbox,omitempty"`

	// Captured are the destination's column rules, which its reader applies.
	Captured []ColumnRule `json:"captured,omitempty"`

	// ByName means that the sink's exclusions and filters follow no copies, as before semantics 3.
	ByName bool `json:"-"`

	// Line returns the configuration line of a key such as columns[0].mask, for
	// errors. It may be nil.
	Line func(key string) int `json:"-"`
}

// IsZero reports whether there are no rules.
func (r Rules) IsZero() bool {
	return len(r.Columns)+len(r.Routes)+len(r.Partitioning)+len(r.Filters)+len(r.Outbox)+len(r.Captured) == 0
}

// Program holds compiled rules.
type Program struct {
	columns      []*columnRule
	routes       []*route
	partitioning []*partitionRule
	filters      []*filterRule
	outbox       []*outboxRule
	capture      *Capture
	byName       bool     // see Rules
	replayed     *Program // see Succeed
}

// Compile checks everything that does not depend on a table's definition.
func Compile(r Rules) (p *Program, err error) {
	p = &Program{byName: r.ByName}
	if p.columns, err = compileAll("columns", r.Columns, r.Line, newColumnRule); err != nil {
		return nil, err
	}
	if p.routes, err = compileAll("routes", r.Routes, r.Line, newRoute); err != nil {
		return nil, err
	}
	if p.partitioning, err = compileAll("partitioning", r.Partitioning, r.Line, newPartitionRule); err != nil {
		return nil, err
	}
	if p.filters, err = compileAll("filters", r.Filters, r.Line, newFilterRule); err != nil {
		return nil, err
	}
	if p.outbox, err = compileAll("outbox", r.Outbox, r.Line, newOutboxRule); err != nil {
		return nil, err
	}
	if p.capture, err = NewCapture(r.Captured, nil); err != nil {
		return nil, err
	}
	return p, nil
}

func compileAll[R, C any](list string, rules []R, line func(string) int, compile func(R, entry) (C, error)) ([]C, error) {
	var all []C
	for i, r := range rules {
		c, err := compile(r, entry{key: fmt.Sprintf("%s[%d]", list, i), line: line, code: errcode.SinkRuleInvalid})
		if err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	return all, nil
}

// entry is the location of a rule and the tables that it selects.
type entry struct {
	key    string
	code   errcode.Code
	line   func(string) int
	tables *tablefilter.Filter // nil selects all
}

func (e *entry) selectTables(pattern string) error {
	return e.setTables(pattern, func(p string) (*tablefilter.Filter, error) { return tablefilter.New([]string{p}) })
}

// protectTables is selectTables for a rule that hides data.
func (e *entry) protectTables(pattern string) error {
	return e.setTables(pattern, tablefilter.NewProtective)
}

func (e *entry) setTables(pattern string, compile func(string) (*tablefilter.Filter, error)) (err error) {
	if pattern == "" {
		return nil
	}
	if e.tables, err = compile(pattern); err != nil {
		return e.errorf("table", "%v", err)
	}
	return nil
}

// missesByCase reports whether the rule matches t only because it is protective.
func (e *entry) missesByCase(t *event.Table) bool {
	return e.tables != nil && !t.Caseless && tablefilter.CaseMiss(e.tables, t.TableName()) != ""
}

func (e *entry) matches(t *event.Table) bool {
	return e.tables == nil || e.tables.MatchRef(t.Ref())
}

// protects is like matches, but includes a table's migration copies, which hold
// the same data.
func (e *entry) protects(t *event.Table) bool {
	return e.matches(t) || slices.ContainsFunc(toolcopy.Originals(t.Name), func(name string) bool { return e.tables.For(t.Caseless).Match(t.Schema, name) })
}

// names reports whether the entry's pattern is the table's name, without wildcards.
func (e *entry) names(pattern string, t *event.Table) bool {
	return !strings.ContainsAny(tablefilter.WithoutFlag(pattern), "*?") && e.releases(t)
}

// releases is like matches for an entry with inherit: false. That reveals data, so letter case counts.
func (e *entry) releases(t *event.Table) bool {
	return e.tables != nil && e.matches(t) && !e.missesByCase(t)
}

func (e *entry) locate(field string) string { return e.locateKey(e.key + "." + field) }

func (e *entry) locateKey(key string) string {
	if e.line != nil && e.line(key) > 0 {
		return fmt.Sprintf("line %d: %s", e.line(key), key)
	}
	return key
}

func (e *entry) errorf(field, format string, args ...any) *errcode.Message {
	return e.code.Errorf("%s: %w", e.locate(field), errcode.Errorf(format, args...))
}
