package tablefilter

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// maxCached bounds the verdicts remembered; a server with more tables than that
// in use pays for matching again.
const maxCached = 1 << 16

// maxUncached is the longest list that remembers no verdicts. Each rule of a sink has a short list,
// and with a cache for each, memory would grow with rules times tables.
const maxUncached = 8

// Filter is a compiled pattern list. It is safe for concurrent use. The zero
// value and nil match every table outside the system schemas.
type Filter struct {
	rules    []rule
	allowAll bool // the first rule excludes: start from "everything"
	text     []string
	fold     bool // names are compared in lower case
	observer func(schema, table string)

	mu     sync.RWMutex
	cache  map[tablename.Name]bool
	folded *Filter // see Folded
}

type rule struct {
	exclude       bool
	only          bool // see onlyFlag
	schema, table glob
	explicit      bool // the schema is spelled out: may name a system schema

	flag                    string
	fold                    bool // letter case is ignored
	lowerSchema, lowerTable glob
}

func (r *rule) matchesSchema(schema string) bool {
	if r.fold {
		return r.lowerSchema.match(strings.ToLower(schema))
	}
	return r.schema.match(schema)
}

// matches compares the table first, because a sink's many rules mostly differ in that.
func (r *rule) matches(schema, table string) bool {
	if r.fold {
		return r.lowerTable.match(strings.ToLower(table)) && r.matchesSchema(schema)
	}
	return r.table.match(table) && r.schema.match(schema)
}

// New compiles patterns of the form "schema.table". In both parts, * matches
// any characters and ? matches one. A backslash escapes the next character,
// such as a dot within a name. A leading ! makes the pattern an exclusion. The
// last matching pattern wins. An unmatched table is excluded, unless the list
// is empty or starts with an exclusion.
//
// Inclusions are case-sensitive, like table names on most server platforms; see
// [Filter.Folded] for others. Exclusions ignore case. The flags (?i) and (?-i)
// before the schema override these defaults.
//
// The system schemas (mysql, sys, performance_schema, information_schema) match
// only patterns that name them literally.
//
// New accepts patterns that [Check] rejects, so that those saved by older
// versions in output settings and snapshot requests keep their meaning (I5).
// Validate user input with Check first.
func New(patterns []string) (*Filter, error) {
	f := &Filter{allowAll: true, text: append([]string(nil), patterns...)}
	for i, p := range patterns {
		r, err := parse(p, false)
		if err != nil {
			return nil, err
		}
		if i == 0 {
			f.allowAll = r.exclude
		}
		f.rules = append(f.rules, r)
	}
	return f, nil
}

// Check refuses what New does, and patterns that were surely meant as regular expressions, as others have them: such a one is about other tables
// than its author thinks (I3).
func Check(patterns []string) error {
	for _, p := range patterns {
		if _, err := parse(p, true); err != nil {
			return err
		}
	}
	return nil
}

// Patterns returns the list the filter was made from.
func (f *Filter) Patterns() []string {
	if f == nil {
		return nil
	}
	return append([]string(nil), f.text...)
}

// For returns the filter for a source's case sensitivity
// (event.Table.Caseless).
func (f *Filter) For(caseless bool) *Filter {
	if caseless {
		return f.Folded()
	}
	return f
}

// Folded returns a case-insensitive version of the filter, for servers with
// lower_case_table_names.
func (f *Filter) Folded() *Filter {
	if f == nil || f.fold {
		return f
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.folded == nil {
		f.folded = &Filter{allowAll: f.allowAll, text: f.text, fold: true}
		for _, r := range f.rules {
			r.schema, r.table = r.lowerSchema, r.lowerTable
			f.folded.rules = append(f.folded.rules, r)
		}
	}
	return f.folded
}

// Match reports whether the table is taken.
func (f *Filter) Match(schema, table string) bool {
	if f == nil {
		return !IsSystem(schema) && !reserved(table)
	}
	if len(f.rules) <= maxUncached && f.observer == nil {
		take, _ := f.decide(schema, table, (*rule).matches)
		return take
	}
	k := tablename.Name{Schema: schema, Table: table}
	f.mu.RLock()
	v, ok := f.cache[k]
	f.mu.RUnlock()
	if ok {
		return v
	}
	v, _ = f.decide(schema, table, (*rule).matches)
	// The names may share memory with a network buffer: keep copies.
	k = tablename.Name{Schema: strings.Clone(schema), Table: strings.Clone(table)}
	if f.observer != nil {
		f.observer(k.Schema, k.Table)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.cache == nil || len(f.cache) >= maxCached {
		f.cache = make(map[tablename.Name]bool)
	}
	f.cache[k] = v
	return v
}

// MatchName is Match for a table's name.
func (f *Filter) MatchName(n tablename.Name) bool { return f.Match(n.Schema, n.Table) }

// MatchRef reports whether the table is taken, and compares names as its source does.
func (f *Filter) MatchRef(r tablename.Ref) bool { return f.For(r.Caseless).MatchName(r.Name) }

// decide returns the verdict on a table, and the index of the last rule that matches it.
func (f *Filter) decide(schema, table string, matches func(r *rule, schema, table string) bool) (take bool, by int) {
	if f.fold {
		schema, table = strings.ToLower(schema), strings.ToLower(table)
	}
	take = f.allowAll && !IsSystem(schema)
	for i := range f.rules {
		r := &f.rules[i]
		if matches(r, schema, table) && (r.exclude || r.explicit || !IsSystem(schema)) {
			take, by = !r.exclude, i
		}
	}
	return take && !reserved(table), by
}

// MatchSchema reports whether the filter may take a table of the schema. It may answer true where none is taken,
// never the other way round.
func (f *Filter) MatchSchema(schema string) bool {
	system := IsSystem(schema)
	if f == nil {
		return !system
	}
	if f.fold {
		schema = strings.ToLower(schema)
	}
	take := f.allowAll && !system
	for i := range f.rules {
		r := &f.rules[i]
		if system && !r.exclude && !r.explicit || !r.matchesSchema(schema) {
			continue
		}
		if !r.exclude {
			take = true
		} else if len(r.table) == 1 && r.table[0].kind == many {
			take = false
		}
	}
	return take
}

// Schemas returns the schemas that tables can be taken from, sorted, as the patterns spell them out; nil when they do not spell out all.
func (f *Filter) Schemas() []string {
	if f == nil || f.allowAll {
		return nil
	}
	var all []string
	for _, r := range f.rules {
		switch {
		case r.exclude:
			continue
		case !r.explicit:
			return nil
		}
		name := make([]byte, len(r.schema))
		for i, t := range r.schema {
			name[i] = t.lit
		}
		all = append(all, string(name))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// IsSystem reports whether schema is one that the server keeps for itself.
func IsSystem(schema string) bool {
	switch strings.ToLower(schema) {
	case "mysql", "sys", "performance_schema", "information_schema":
		return true
	}
	return false
}

// parse compiles one pattern; wary: for Check.
func parse(p string, wary bool) (rule, error) {
	var r rule
	s := strings.TrimSpace(p)
	if s == "" {
		return r, fmt.Errorf("table pattern is empty: write schema.table, such as \"shop.*\"")
	}
	r.exclude = s[0] == '!'
	r.only = strings.HasPrefix(s, "!"+onlyFlag)
	_, r.flag, s = split(s)
	if wary && strings.Contains(s, onlyFlag) {
		return r, fmt.Errorf("table pattern %q has a misplaced flag; write it right after the !, as in \"!(?only)shop.template\"", p)
	}
	if wary && (strings.Contains(s, ignoreCase) || strings.Contains(s, exactCase) || r.flag != "" && strings.HasPrefix(s, "!")) {
		return r, fmt.Errorf("table pattern %q has a misplaced flag; write it once, before the schema, as in \"(?i)shop.*\" or \"!(?i)shop.tmp\"", p)
	}
	var halves []glob
	var cur glob
	for i := 0; i < len(s); i++ {
		switch c := s[i]; c {
		case '\\':
			i++
			switch {
			case i == len(s):
				return r, fmt.Errorf("table pattern %q ends in a lone backslash", p)
			case wary && (s[i] >= 'a' && s[i] <= 'z' || s[i] >= 'A' && s[i] <= 'Z' || s[i] >= '0' && s[i] <= '9'): // I3: what \d means elsewhere it does not mean here
				return r, fmt.Errorf("table pattern %q looks like a regular expression, which is not supported; use * for any characters and ? for one", p)
			}
			cur = append(cur, token{lit: s[i]})
		case '.':
			// I3: of databases called so there are none, and test\..* is what others write for test.*
			if n := len(cur); wary && n > 0 && len(halves) == 0 && cur[n-1] == (token{lit: '.'}) {
				return r, fmt.Errorf("table pattern %q looks like a regular expression, which is not supported; write database.* for all tables of a database", p)
			}
			halves = append(halves, cur)
			cur = nil
		case '*':
			if n := len(cur); n == 0 || cur[n-1].kind != many {
				cur = append(cur, token{kind: many})
			}
		case '?':
			cur = append(cur, token{kind: one})
		default:
			cur = append(cur, token{lit: c})
		}
	}
	halves = append(halves, cur)
	if len(halves) != 2 || len(halves[0]) == 0 || len(halves[1]) == 0 {
		return r, fmt.Errorf("table pattern %q is not of the form schema.table; write schema.* for a whole database, and \\. for a dot in a name", p)
	}
	r.schema, r.table = halves[0], halves[1]
	r.lowerSchema, r.lowerTable = r.schema.lower(), r.table.lower()
	r.explicit, r.fold = !r.schema.wild(), r.flag == ignoreCase
	if r.exclude {
		r.protect()
	}
	return r, nil
}

type kind uint8

const (
	literal kind = iota
	one
	many
)

type token struct {
	kind kind
	lit  byte
}

type glob []token

func (g glob) wild() bool {
	return slices.ContainsFunc(g, func(t token) bool { return t.kind != literal })
}

// lower is the pattern in lower case.
func (g glob) lower() (out glob) {
	for i := 0; i < len(g); {
		if g[i].kind != literal {
			out = append(out, g[i])
			i++
			continue
		}
		var text []byte // a letter may take several tokens
		for ; i < len(g) && g[i].kind == literal; i++ {
			text = append(text, g[i].lit)
		}
		for _, c := range bytes.ToLower(text) {
			out = append(out, token{lit: c})
		}
	}
	return out
}

// match runs in O(len(g)*len(s)) at worst: on a mismatch it goes back to the
// last * only.
func (g glob) match(s string) bool {
	gi, si, star, mark := 0, 0, -1, 0
	for si < len(s) {
		switch {
		case gi < len(g) && g[gi].kind == many:
			star, mark = gi, si
			gi++
		case gi < len(g) && g[gi].kind == one:
			gi++
			_, size := utf8.DecodeRuneInString(s[si:])
			si += size
		case gi < len(g) && g[gi].lit == s[si]:
			gi++
			si++
		case star >= 0:
			mark++
			gi, si = star+1, mark
		default:
			return false
		}
	}
	for gi < len(g) && g[gi].kind == many {
		gi++
	}
	return gi == len(g)
}

var literalEscaper = strings.NewReplacer(`\`, `\\`, ".", `\.`, "*", `\*`, "?", `\?`, "!", `\!`, " ", `\ `)

// Literal returns the pattern that matches exactly one table.
func Literal(name tablename.Name) string {
	return literalEscaper.Replace(name.Schema) + "." + literalEscaper.Replace(name.Table)
}
