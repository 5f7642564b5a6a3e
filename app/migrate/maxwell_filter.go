package migrate

import (
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

const (
	maxwellName     = `(\*|/(?:[^/\\]|\\.)*/|"[^"]*"|'[^']*'|` + "`[^`]*`" + `|[^\s.,=*/]+)`
	adviceRowFilter = "conditions on columns are not translated; write them in filters, where a row that stops matching becomes a delete"
)

var maxwellRule = regexp.MustCompile(`^((?i)include|exclude|blacklist)\s*:\s*` + maxwellName + `\s*\.\s*` + maxwellName + `[\s,]*`)

var wholeMaxwellName = regexp.MustCompile(`^` + maxwellName + `$`)

// tableRules collects Maxwell's rules. As in binlogmq, the last match wins, but nothing overrides the blacklist.
type tableRules struct {
	*translator
	tables, blacklist []string
}

func (t *translator) translateMaxwellFilter() {
	r := tableRules{translator: t, tables: []string{"*.*"}}
	filter := t.take("tables", "filter")
	if filter.value == "" {
		r.addOldOptions()
	} else {
		r.addFilter(filter)
		t.apply(unnecessary("*_dbs *_tables", "superseded by filter"))
	}
	if len(r.tables) == 0 {
		filter.reject("excludes every table")
		t.peek("include_dbs", "include_tables", "exclude_dbs", "exclude_tables").reject("excludes every table")
	}
	r.dropUndone(filter)
	own := []string{glob(t.take("tables", "schema_database").or("maxwell")) + ".*"}
	if t.overlaps(own, slices.DeleteFunc(slices.Clone(r.tables), func(p string) bool { return p[0] == '!' })) {
		r.blacklist = append(r.blacklist, own...)
	}
	t.destination.set("tables", append(r.tables, exclusions(r.blacklist)...))
}

// dropUndone removes the exclusions that have no effect in Maxwell, and that a configuration must not have.
func (r *tableRules) dropUndone(filter *option) {
	asInMaxwell := tablefilter.MapExclusions(r.tables, tablefilter.Pin) // its names are case-sensitive
	undone, _ := tablefilter.Undone(asInMaxwell, tablefilter.Everywhere)
	for _, u := range undone {
		r.warn("%s: %s is left out, because the later rule for %s includes its tables again; Maxwell publishes them too", filter.Option, r.tables[u.Exclusion], r.tables[u.By])
		r.tables[u.Exclusion] = ""
	}
	r.tables = lists.Delete(r.tables, "")
}

func (r *tableRules) addFilter(o *option) {
	for rest := o.value; rest != "" && r.spend(0); {
		m := maxwellRule.FindStringSubmatch(rest)
		if rest[0] == '.' {
			o.reject(adviceRowFilter)
			return
		} else if m == nil {
			o.reject("expected include, exclude or blacklist: DATABASE.TABLE at " + rest)
			return
		}
		r.add(o, strings.ToLower(m[1]), m[2], m[3])
		rest = rest[len(m[0]):]
	}
}

// addOldOptions reads the options that filter replaced.
func (r *tableRules) addOldOptions() {
	databases, tables := r.peek("include_dbs"), r.peek("include_tables")
	if databases.value != "" && tables.value != "" {
		tables.reject("Maxwell's versions combine it with include_dbs in different ways; for these tables of these databases, pass --set " +
			errcode.ShellWord("filter="+r.filterOfOldOptions()))
	} else if databases.value+tables.value != "" {
		r.tables = nil
	}
	for _, action := range []string{"include", "exclude", "blacklist"} {
		databases, tables := r.take("tables", action+"_dbs"), r.take("tables", action+"_tables")
		for _, name := range databases.list(",") {
			r.add(databases, action, name, "*")
		}
		for _, name := range tables.list(",") {
			r.add(tables, action, "*", name)
		}
	}
}

// filterOfOldOptions returns the filter that includes only the tables which both include_dbs and
// include_tables name. It also has the exclusions, because a filter supersedes all old options.
func (r *tableRules) filterOfOldOptions() string {
	names := func(key string) []string {
		list := r.peek(key).list(",")
		for i, name := range list {
			if !wholeMaxwellName.MatchString(name) {
				list[i] = "`" + name + "`"
			}
		}
		return list
	}
	rules := []string{"exclude: *.*"}
	add := func(action string, databases, tables []string) {
		if r.spend(stepsPerPattern * len(databases) * len(tables)) {
			rules = append(rules, product([]string{action}, ": ", product(databases, ".", tables))...)
		}
	}
	add("include", names("include_dbs"), names("include_tables"))
	for _, action := range []string{"exclude", "blacklist"} {
		add(action, names(action+"_dbs"), []string{"*"})
		add(action, []string{"*"}, names(action+"_tables"))
	}
	return strings.Join(rules, ", ")
}

func (r *tableRules) add(o *option, action, database, table string) {
	databases, tables := r.patterns(o, maxwellRegex(database), 1), r.patterns(o, maxwellRegex(table), 1)
	if !r.spend(stepsPerPattern * len(databases) * len(tables)) {
		return
	}
	patterns := product(databases, ".", tables)
	if ignoresCase(database) || ignoresCase(table) {
		patterns = r.withoutCase(o, action, patterns, (ignoresCase(database) || !hasLetters(databases)) && (ignoresCase(table) || !hasLetters(tables)))
	}
	switch {
	case action == "include":
		r.tables = append(r.tables, patterns...)
	case action == "blacklist":
		r.blacklist = append(r.blacklist, patterns...)
	case slices.Contains(patterns, "*.*"):
		r.tables = nil
	case len(r.tables) > 0: // a leading exclusion would include everything else
		r.tables = append(r.tables, exclusions(patterns)...)
	}
}

// withoutCase translates a rule with the flag (?i). A pattern ignores case in both
// names or in neither, so the result may hide more than Maxwell, but never less.
func (r *tableRules) withoutCase(o *option, action string, patterns []string, bothNames bool) []string {
	if !bothNames {
		r.warn("%s: only one name of %s ignores letter case; compare the tables that binlogmq check lists", o.Option, strings.Join(patterns, ", "))
		if action == "include" {
			return patterns
		}
	}
	return anyCase(patterns)
}

func hasLetters(patterns []string) bool { return !slices.Equal(anyCase(patterns), patterns) }

// maxwellRegex converts a name in a rule. A /regex/ may match any part of the name.
func maxwellRegex(name string) string {
	if name == "*" {
		return ".*"
	} else if len(name) < 2 || name[0] != '/' {
		return strings.Trim(name, "\"'`")
	}
	return ".*(?:" + name[1:len(name)-1] + ").*"
}
