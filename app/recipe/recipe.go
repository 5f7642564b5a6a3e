// Package recipe writes the consumer's side of a mirror: the statements or settings with which
// ClickHouse, Flink or a JDBC sink keeps a copy of its tables. It does no I/O.
//
// A sync script for PostgreSQL or MySQL creates missing tables and columns, and widens integers, decimals
// and dates. It warns about any other difference. With --wait, it waits five seconds for a lock, and fails
// at the end if the connector cannot write a column. Only key columns are NOT NULL.
//
// ClickHouse's objects have the comment "binlogmq DEPLOYMENT/DESTINATION/SINK", and the script refuses to
// replace one without it. A row's __version is seq * 1024 + sub, or the offset without the seq header.
//
// Pulsar's JDBC sink does not read the compacted view, in which it could miss deletes. There BIT(1) becomes
// bigint, TIME interval and a geometry text, and a table with only key columns gets the column __unused.
//
// A target consists of the sink settings that it needs, a column of [Types], and templates.
// test/consumers runs each target's output in the real consumer.
package recipe

import (
	"embed"
	"regexp"
	"slices"
	"strings"
	"text/template"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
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
	return "", errcode.CLIUsage.Errorf("unknown target %q", name).WithFixf("choose one of %s; for other consumers, see %s", strings.Join(Targets, ", "), Guide)
}

func (t Target) usesJDBC() bool { return t == Postgres || t == MySQL }

// Recipe is the set-up of one consumer.
type Recipe struct {
	Text     string
	Warnings []string
	Sources  []*Source // that it copies
}

// Request says which recipe to write.
type Request struct {
	Deployment, Destination string
	Sink                    *config.Sink
	Sync                    bool // SQL that creates the copy's tables, or brings them up to date

	// Wait is the time limit for the mirror's repairs. With one, the SQL is a deployment step: it
	// waits only briefly for locks, and fails for a difference that would stop the connector.
	Wait time.Duration
}

// Write returns the recipe for a sink that has passed [Target.Check]. sources are all its
// tables, so that a table's name in the copy does not depend on the selection.
// The warnings are also valid with an error.
func (t Target) Write(r Request, sources []Source) (Recipe, error) {
	w := &writer{Target: t, Request: r}
	var text strings.Builder
	err := w.addTables(sources)
	if err == nil {
		err = w.render(&text)
	}
	recipe := Recipe{Text: text.String(), Warnings: w.warnings.lines()}
	for _, table := range w.Tables {
		recipe.Sources = append(recipe.Sources, table.sources...)
	}
	return recipe, err
}

// writer holds what the templates show.
type writer struct {
	Request
	Target    Target
	Tables    []*table // the selected ones
	AllTables []*table

	page     *template.Template
	warnings warnings
}

//go:embed *.tmpl
var templates embed.FS

func (w *writer) render(out *strings.Builder) error {
	file := string(w.Target) + ".tmpl"
	switch {
	case w.Sync && w.Target == Flink:
		w.warnings.add("Flink needs no --sync, because its tables store nothing; this is its usual recipe")
	case w.Sync:
		file = string(w.Target) + "_sync.tmpl"
	case w.onPulsar():
		file = "pulsar.tmpl"
		w.warnAboutPulsar()
	case w.Target.usesJDBC():
		file = "jdbc.tmpl"
	}
	functions := template.FuncMap{"name": w.Target.identifier, "text": w.Target.literal, "json": jsonwrite.Quote, "join": strings.Join, "contains": strings.Contains, "pattern": regexp.QuoteMeta}
	page, err := template.New(file).Funcs(functions).ParseFS(templates, "*.tmpl")
	if err != nil {
		return err
	}
	w.page = page
	return page.Execute(out, w)
}

// Placeholder returns the text that the user must replace with a value, and says so.
func (w *writer) Placeholder(name string) string {
	text := "<" + name + ">"
	w.warnings.add("replace these placeholders", text)
	return text
}
