package migrate

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Each of Connect's transforms names fields as the one before it has left them. Column rules
// all use the source's names, so the renames so far must be undone.

// rowFields is what the transforms so far have done to an unwrapped row.
type rowFields struct {
	renamed map[string]string // the present name, by source column
	cast    []string          // source columns
	added   []string          // fields that are no columns
}

// columnsOf returns the source columns that a field can stand for. After a:b, the field b is
// the column a in some tables, and the column b in others.
func (s smt) columnsOf(o *option, field string) (columns []string) {
	if strings.Contains(field, "__") || slices.Contains(s.fields.added, field) {
		o.reject("only columns can be removed, renamed or cast")
	}
	s.spend(len(s.fields.renamed) + len(s.fields.cast))
	for column, name := range s.fields.renamed {
		if name == field {
			columns = append(columns, column)
		}
	}
	slices.Sort(columns)
	if s.fields.renamed[field] == "" {
		columns = append(columns, field)
	}
	return columns
}

// addFieldRule adds a column rule for all tables. Connect ignores the fields that a row lacks.
func (d *debezium) addFieldRule(key string, value any) *section {
	return d.sink.add("columns").set("table", "*.*").set(key, value).set("if_exists", true)
}

// pairs yields the entries of a list such as a:b,c:d.
func (o *option) pairs(yield func(left, right string) bool) {
	for _, entry := range o.list(",") {
		parts := splitAny(entry, ":")
		if len(parts) != 2 || strings.ContainsAny(entry, "*?") {
			o.reject("expected FIELD:VALUE for each field")
		} else if !yield(parts[0], parts[1]) {
			return
		}
	}
}

// readRowTransform reads what the transforms of fields have in common.
func (s smt) readRowTransform(target string) {
	s.requireFlatRows(target)
	s.apply(droppedUnless("false", s.keyPrefix+"replace.null.with.default", "NULL always stays null"))
}

func (s smt) translateReplaceField() {
	s.readRowTransform("columns")
	exclude := s.option("columns.exclude", "exclude", "blacklist")
	var removed []string
	for _, field := range exclude.list(",") {
		removed = append(removed, s.columnsOf(exclude, field)...)
	}
	if removed != nil {
		s.addFieldRule("exclude", removed).set("clear_key", true)
	}
	renames := s.option("columns.rename", "renames")
	s.spend(len(s.fields.renamed))
	renamed := map[string]string{} // they apply all at once, as in a:b,b:a
	maps.Copy(renamed, s.fields.renamed)
	for field, name := range renames.pairs {
		for _, column := range s.columnsOf(renames, field) {
			renamed[column] = name
		}
	}
	s.fields.renamed = renamed
}

// addRenames adds the result of all renames in the chain.
func (d *debezium) addRenames() {
	names := new(section)
	for _, column := range slices.Sorted(maps.Keys(d.fields.renamed)) {
		names.set(column, d.fields.renamed[column])
	}
	if names.keys != nil {
		d.addFieldRule("rename", names)
	}
}

// casts has the expression for each type that a computed column can have. The sum makes
// check refuse a text column, which Connect would compare with "true".
var casts = map[string]string{"string": "string(%s)", "int64": "int(%s)", "float64": "double(%s)", "boolean": "int(%s + 0) != 0"}

func (s smt) translateCast() {
	const target = "columns.compute"
	s.readRowTransform(target)
	spec := s.option(target, "spec")
	expressions := new(section)
	for field, typ := range spec.pairs {
		cast := casts[strings.ToLower(typ)]
		if cast == "" {
			spec.reject("a computed column cannot have the type " + typ + "; if consumers accept int64, float64, boolean or string, pass that with --set")
			return
		}
		for _, column := range s.columnsOf(spec, field) {
			if slices.Contains(s.fields.cast, column) {
				spec.reject("the column " + column + " is cast twice")
			}
			s.fields.cast = append(s.fields.cast, column)
			expressions.set(column, fmt.Sprintf(cast, "row["+strconv.Quote(column)+"]"))
		}
	}
	if expressions.keys != nil {
		s.addFieldRule("compute", expressions)
		s.warn("%s: key columns, dates and binary columns cannot be cast, nor floats to string; test the file with binlogmq preview", s.class.Option)
	}
}

func (s smt) translateInsertField() {
	const target = "columns.compute"
	s.readRowTransform(target)
	field := s.option(target, "static.field")
	value := s.option(target, "static.value")
	name := strings.TrimSuffix(field.value, "?") // which means optional
	switch {
	case name == "":
		return
	case strings.HasSuffix(name, "!"):
		field.reject("an added column is always optional; remove the ! with --set")
	case s.options[s.keyPrefix+"static.value"] == nil: // an empty one counts
		field.reject("its static.value is missing")
	case s.fields.renamed[name] != "":
		field.reject("it would replace the renamed column " + name)
	}
	s.fields.added = append(s.fields.added, name)
	s.addFieldRule("compute", new(section).set(name, strconv.Quote(value.value)))
}

// requireSourceFields rejects a key from fields that an earlier transform has changed.
func (s smt) requireSourceFields(o *option) {
	changed := slices.Concat(s.fields.cast, s.fields.added, slices.Collect(maps.Values(s.fields.renamed)))
	for _, field := range o.list(",") {
		if slices.Contains(changed, field) {
			o.reject("keys cannot have renamed, cast or added fields")
		}
	}
}
