// Package recipe writes the consumer's side of a mirror: the statements or settings with which
// ClickHouse, Flink or a JDBC sink keeps a copy of its tables. It does no I/O.
//
// A target consists of the sink settings that it needs, a column of [Types], and a template.
// test/consumers runs each target's output in the real consumer.
package recipe

import (
	"embed"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"text/template"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Target is a kind of consumer.
type Target string

// The targets.
const (
	ClickHouse Target = "clickhouse"
	Flink      Target = "flink"
	Postgres   Target = "postgres"
	MySQL      Target = "mysql"
)

// Targets has the name of each target.
var Targets = []string{string(ClickHouse), string(Flink), string(Postgres), string(MySQL)}

// Guide is the page that explains the recipes.
const Guide = "docs/guide/consuming.md"

// ParseTarget returns the target with a name.
func ParseTarget(name string) (Target, error) {
	if lower := strings.ToLower(name); slices.Contains(Targets, lower) {
		return Target(lower), nil
	}
	return "", errcode.CLIUsage.Errorf("unknown target %q; fix: choose one of %s; for other consumers, see %s", name, strings.Join(Targets, ", "), Guide)
}

func (t Target) usesJDBC() bool { return t == Postgres || t == MySQL }

// Recipe is the set-up of one consumer.
type Recipe struct {
	Text     string
	Warnings []string
}

// Write returns the recipe for a sink that has passed [Target.Check]. sources are all its
// tables, so that a table's name in the copy does not depend on the selection.
// The warnings are also valid with an error.
func (t Target) Write(s *config.Sink, sources []Source) (Recipe, error) {
	w := &writer{Target: t, Sink: s}
	var text strings.Builder
	err := w.addTables(sources)
	if err == nil {
		err = w.render(&text)
	}
	return Recipe{text.String(), w.warnings.lines()}, err
}

// writer holds what the templates show.
type writer struct {
	Target Target
	Sink   *config.Sink
	Tables []*table

	warnings warnings
}

//go:embed *.tmpl
var templates embed.FS

func (w *writer) render(out *strings.Builder) error {
	file := string(w.Target) + ".tmpl"
	if w.Target.usesJDBC() {
		file = "jdbc.tmpl"
	}
	functions := template.FuncMap{"name": w.Target.identifier, "text": w.Target.literal, "join": strings.Join, "pattern": regexp.QuoteMeta}
	page, err := template.New(file).Funcs(functions).ParseFS(templates, file)
	if err != nil {
		return err
	}
	return page.Execute(out, w)
}

// Placeholder returns the text that the user must replace with a value, and says so.
func (w *writer) Placeholder(name string) string {
	text := "<" + name + ">"
	w.warnings.add("replace these placeholders", text)
	return text
}

// warnings collects the subjects of each problem, so that a large schema gives few lines.
type warnings struct {
	problems []string
	subjects map[string][]string
}

func (w *warnings) add(problem string, subjects ...string) {
	if w.subjects == nil {
		w.subjects = map[string][]string{}
	}
	if _, known := w.subjects[problem]; !known {
		w.problems = append(w.problems, problem)
	}
	w.subjects[problem] = append(w.subjects[problem], subjects...)
}

func (w *warnings) lines() (lines []string) {
	for _, problem := range w.problems {
		lines = append(lines, fmt.Sprintf("%s\n  %s", problem, strings.Join(w.subjects[problem], ", ")))
	}
	return lines
}
