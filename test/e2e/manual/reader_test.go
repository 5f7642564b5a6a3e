//go:build integration && linux

package manual

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// patience only detects hangs.
const patience = 3 * time.Minute

// The sections of "Getting started" on which other pages build.
var (
	database   = []string{"Create a database"}
	account    = append(slices.Clip(database), "Create a user")
	configured = append(slices.Clip(account), "Write the configuration")
	running    = append(slices.Clip(configured), "Run")
)

var plans = map[string]struct {
	after   []string
	recipes bool // each section must end with equal topics, despite concurrent writes
	equal   bool // the page must end with equal topics
	quick   bool
}{
	"README":          {after: database, equal: true, quick: true},
	"getting-started": {equal: true},
	"mysql":           {after: running, equal: true},
	"failover":        {after: configured},
	"kafka":           {after: configured, equal: true},
	"pulsar":          {after: account, equal: true},
	"rules":           {after: configured, quick: true},
	"snapshots":       {after: running, equal: true},
	"mirrors":         {after: running, equal: true},
	"erasure":         {after: running, equal: true},
	"consuming":       {after: configured, equal: true},
	"go":              {},
	"cache":           {after: configured},
	"search":          {after: configured},
	"operating":       {after: running, recipes: true, equal: true, quick: true},
	"upgrading":       {after: running, equal: true},
	"deployment":      {after: configured, equal: true},
	"failures":        {after: running, recipes: true, equal: true},
	"migrating":       {after: account},
}

func TestPages(t *testing.T) {
	for _, path := range pages(t) {
		name, steps := strings.TrimSuffix(filepath.Base(path), ".md"), parsePage(t, path)
		if strings.HasPrefix(path, root+"/examples/") {
			name = filepath.Base(filepath.Dir(path))
		}
		if !slices.ContainsFunc(steps, func(s step) bool { return s.kind != "heading" && s.kind != "text" }) {
			continue
		}
		plan := plans[name]
		for i, part := range parts(steps) {
			title := name
			if i > 0 {
				title = fmt.Sprintf("%s-%d", name, i+1)
			}
			t.Run(title, func(t *testing.T) {
				if !plan.quick || i > 0 {
					testenv.FullOnly(t)
				}
				t.Parallel()
				r := newReader(t, part)
				r.prepare(plan.after)
				for _, s := range part {
					if s.kind == "heading" && plan.recipes {
						r.write()
						r.awaitEqual()
						r.write()
					}
					r.follow(path, s)
				}
				if plan.equal {
					r.awaitEqual()
				}
			})
		}
	}
}

// parts splits a page at each action "start over".
func parts(steps []step) [][]step {
	at := slices.IndexFunc(steps, func(s step) bool { return s.kind == "action" && s.text == "start over" })
	if at < 0 {
		return [][]step{steps}
	}
	return append([][]step{steps[:at]}, parts(steps[at+1:])...)
}

// A reader follows one page, with a MySQL server and a working directory of its own.
type reader struct {
	t     *testing.T
	db    *testenv.Server
	other *testenv.Server // the second source, if the page has one
	admin string          // replaces the address that init or migrate chooses

	// The page's names and addresses are replaced with the test's, and restored in output.
	actual, shown *strings.Replacer

	dir      string
	exports  string // the export commands so far
	pipeline *job   // binlogmq run
	watchers []*job // tail and consumers
	tables   []string
	writes   int

	examples []step // shown before they can run
}

func newReader(t *testing.T, steps []step) *reader {
	uses := func(address string) bool {
		return slices.ContainsFunc(steps, func(s step) bool { return strings.Contains(s.text, address) })
	}
	base, suffix := t.TempDir(), strings.ToLower(rand.Text()[:6])
	r := &reader{
		t:      t,
		db:     testenv.NewMySQL(t, "mysql", "--sync-binlog=1", "--innodb-flush-log-at-trx-commit=1"),
		admin:  process.FreeAddress(t),
		dir:    base + "/old",
		tables: []string{"shop.customers", "shop.orders"},
	}
	must(t, os.Mkdir(r.dir, 0o700))
	_, port, _ := strings.Cut(r.db.Addr, ":")
	pairs := []string{
		"/srv/cdc", r.dir,
		"/opt/cdc", base + "/new",
		"shop", "shop" + suffix, // the brokers are shared
		"search.", "search" + suffix + ".",
		"crm", "crm" + suffix,
		"127.0.0.1:3306", r.db.Addr,
		`"3306"`, `"` + port + `"`,
		"127.0.0.1:9092", testenv.Kafka(t).Bootstrap[0],
		"127.0.0.1:25249", r.admin,
		"127.0.0.1:25250", process.FreeAddress(t),
		"127.0.0.1:11111", process.FreeAddress(t),
	}
	if address := "crm-db.example.com:3306"; uses(address) {
		r.other = testenv.NewMySQL(t, "mysql")
		pairs = append([]string{address, r.other.Addr}, pairs...) // before "crm", which it begins with
	}
	if address := "new-kafka.example.com:9092"; uses(address) {
		pairs = append(pairs, address, testenv.NewKafka(t, 1).Bootstrap[0])
	}
	if url := "pulsar://127.0.0.1:6650"; uses(url) {
		pulsar := testenv.Pulsar(t)
		pairs = append(pairs, url, pulsar.URL, "http://127.0.0.1:8080", pulsar.AdminURL)
	}
	r.actual = strings.NewReplacer(pairs...)
	slices.Reverse(pairs)
	r.shown = strings.NewReplacer(pairs...)
	r.installPrograms()
	return r
}

// prepare follows some sections of "Getting started".
func (r *reader) prepare(sections []string) {
	const path = root + "/docs/guide/getting-started.md"
	selected := false
	for _, s := range parsePage(r.t, path) {
		if s.kind == "heading" {
			selected = slices.Contains(sections, s.text)
		}
		if !selected {
			continue
		}
		if s.text == "Run" { // by default, each repair would wait for half a minute
			r.configure("# in the sink\nauto_repair: {delay: 1s, load: 100%}")
		}
		r.follow(path, s)
	}
}

func (r *reader) follow(path string, s step) {
	r.t.Logf("%s:%d: %s", filepath.Base(path), s.line, s.kind)
	switch {
	case s.file != "":
		r.save(s.file, r.actual.Replace(s.text))
	case s.kind == "sh", s.kind == "console":
		for _, c := range s.commands() {
			if s.notRun {
				r.parse(c)
			} else {
				r.enter(c, s.exitCode)
			}
		}
	case s.kind == "yaml" && s.notRun:
		r.edited(s.text)
	case s.kind == "yaml":
		r.configure(s.text)
	case s.notRun:
		r.examples = append(r.examples, s)
	case s.kind == "action" && s.text == "run the examples above":
		for _, example := range r.examples {
			example.notRun = false
			r.follow(path, example)
		}
	case s.kind == "sql":
		r.sql(s.text)
	case s.kind == "json":
		r.awaitMessage(s.text)
	case s.kind == "action" && actions[s.text] != nil:
		actions[s.text](r)
	case s.kind == "heading":
		r.stopWatchers()
	case s.kind != "go" && s.kind != "text":
		r.t.Fatalf("cannot follow %q: %s", s.kind, s.text)
	}
}

func (r *reader) sql(statements string) {
	for statement := range strings.SplitSeq(strings.TrimSuffix(statements, ";"), ";") {
		r.db.Exec(r.actual.Replace(statement))
	}
}

func (r *reader) save(name, content string) {
	must(r.t, os.WriteFile(filepath.Join(r.dir, name), []byte(content), 0o600))
}
