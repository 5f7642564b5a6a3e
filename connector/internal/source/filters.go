package source

import (
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// DatabaseFilter is a pair of do-db and ignore-db options. The server consults
// the ignore list only if the do list is empty.
type DatabaseFilter struct{ Do, Ignore []string }

// DatabaseList splits the value of a do-db or ignore-db option.
func (sv *Server) DatabaseList(text string) []string {
	return strings.FieldsFunc(sv.Folded(text), func(r rune) bool { return r == ',' })
}

// Passes reports whether the filter keeps a database.
func (f DatabaseFilter) Passes(database string) bool {
	if len(f.Do) > 0 {
		return slices.Contains(f.Do, database)
	}
	return !slices.Contains(f.Ignore, database)
}

// ExcludesAll reports whether no database that tables can match passes f.
func (f DatabaseFilter) ExcludesAll(tables *tablefilter.Filter) bool {
	if len(f.Do) > 0 {
		return !slices.ContainsFunc(f.Do, tables.MatchSchema)
	}
	names := tables.Schemas()
	return len(names) > 0 && !slices.ContainsFunc(names, f.Passes)
}

// ReplicationFilter holds the replicate-* options of a channel.
type ReplicationFilter struct {
	Databases          DatabaseFilter
	do, ignore         []string
	wildDo, wildIgnore []*regexp.Regexp
	text               string // all options; "" if there are none
}

// parseReplicationFilter reads the options, which option returns by their names in
// SHOW REPLICA STATUS.
func (sv *Server) parseReplicationFilter(option func(name string) string) ReplicationFilter {
	text := ""
	list := func(name string) []string {
		if value := option(name); value != "" {
			text += name + "=" + value + " "
		}
		return sv.DatabaseList(option(name))
	}
	patterns := func(name string) (compiled []*regexp.Regexp) {
		for _, pattern := range list(name) {
			compiled = append(compiled, compileLike(pattern))
		}
		return compiled
	}
	f := ReplicationFilter{
		Databases: DatabaseFilter{list("Replicate_Do_DB"), list("Replicate_Ignore_DB")},
		do:        list("Replicate_Do_Table"), ignore: list("Replicate_Ignore_Table"),
		wildDo: patterns("Replicate_Wild_Do_Table"), wildIgnore: patterns("Replicate_Wild_Ignore_Table"),
	}
	f.text = text
	return f
}

func compileLike(pattern string) *regexp.Regexp {
	expression, escaped := "(?s)^", false
	for _, r := range pattern {
		switch {
		case escaped, r != '\\' && r != '%' && r != '_':
			expression += regexp.QuoteMeta(string(r))
		case r == '%':
			expression += ".*"
		case r == '_':
			expression += "."
		}
		escaped = r == '\\' && !escaped
	}
	return regexp.MustCompile(expression + "$")
}

// applies evaluates the options for a row event, in the server's order.
func (f *ReplicationFilter) applies(schema, table string) bool {
	name := schema + "." + table
	matches := func(pattern *regexp.Regexp) bool { return pattern.MatchString(name) }
	switch {
	case !f.Databases.Passes(schema):
		return false
	case slices.Contains(f.do, name):
		return true
	case slices.Contains(f.ignore, name):
		return false
	case slices.ContainsFunc(f.wildDo, matches):
		return true
	}
	return !slices.ContainsFunc(f.wildIgnore, matches) && len(f.do)+len(f.wildDo) == 0
}
