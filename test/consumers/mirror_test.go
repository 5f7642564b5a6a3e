//go:build integration

package consumers

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// patience only detects hangs. On a busy machine, Spark can take minutes to start.
const patience = 15 * time.Minute

const partitions = 3

// A mirror is a database with the scenario's tables, and the process that publishes it.
type mirror struct {
	t      *testing.T
	recipe recipe
	broker broker
	db     *testenv.Server
	schema string

	binary, file, admin string
	child               *process.Child
	marks               int
	repairDelay         string

	// For the recipe command.
	target        string
	secondSchema  string // another database that it publishes, if any
	kafkaPassword string
}

// A broker holds a mirror's topics.
type broker interface {
	// addresses replaces the placeholders in the flags of init.
	addresses() *strings.Replacer
	// disconnect makes sure that paused consumers receive no further changes.
	disconnect(*mirror)
	// compact removes what the broker may remove during a short pause.
	compact(*mirror)
	// age leaves only what the broker keeps after days.
	age(*mirror)
}

// startMirror creates the tables, and returns when their snapshot is published.
func startMirror(t *testing.T, r recipe, b broker) *mirror {
	m := newMirror(t, "mysql", r, b)
	m.exec(createTables)
	m.publish(r.block("yaml"))
	return m
}

func newMirror(t *testing.T, server string, r recipe, b broker) *mirror {
	db := testenv.MySQL(t, server)
	m := &mirror{
		t: t, recipe: r, broker: b, db: db, schema: db.Database(),
		binary: process.Binary(t), file: filepath.Join(t.TempDir(), "config.yaml"), admin: process.FreeAddress(t), repairDelay: "1s",
	}
	m.exec("USE " + m.schema + "; SET NAMES utf8mb4")
	return m
}

func (m *mirror) expand(text string) string { return strings.ReplaceAll(text, "$DB", m.schema) }

// initialize runs init, and adds settings to its sink.
func (m *mirror) initialize(settings string) {
	source := fmt.Sprintf("mysql://%s:%s@%s/%s", m.db.ReplUser, m.db.ReplPassword, m.db.Addr, m.schema)
	m.run(append([]string{"init", source, "--admin", m.admin}, strings.Fields(m.broker.addresses().Replace(m.recipe.flags))...)...)
	m.configure(settings)
}

// publish initializes the mirror, and returns when its snapshot is published.
func (m *mirror) publish(settings string) {
	m.initialize(settings)
	m.start()
	m.settle()
}

type section = map[string]any

// configure adds the recipe's settings and several partitions, and speeds up repairs.
func (m *mirror) configure(added string) {
	var file, settings section
	must(m.t, yaml.Unmarshal([]byte(readFile(m.t, m.file)), &file))
	must(m.t, yaml.Unmarshal([]byte(added), &settings))
	sink := file["destinations"].([]any)[0].(section)["sinks"].([]any)[0].(section)
	for key, value := range settings {
		if options, exists := sink[key].(section); exists {
			maps.Copy(options, value.(section))
		} else {
			sink[key] = value
		}
	}
	sink["auto_repair"] = section{"delay": m.repairDelay, "load": "100%"}
	brokerKeys := sink[sink["name"].(string)].(section) // init names a sink after its broker
	brokerKeys["topics"] = section{"partitions": partitions}
	maps.Copy(brokerKeys, m.recipe.brokerKeys)
	text, err := yaml.Marshal(file)
	must(m.t, err)
	must(m.t, os.WriteFile(m.file, text, 0o600))
}

func (m *mirror) run(args ...string) {
	m.t.Helper()
	process.CommandOf(m.t, m.binary, append(args, "-c", m.file)...).Expect(0)
}

func (m *mirror) start() {
	m.child = process.StartFile(m.t, m.file, m.admin, process.Options{Binary: m.binary})
}

func (m *mirror) exec(script string) {
	m.t.Helper()
	for _, statement := range statements(script) {
		m.db.Exec(statement)
	}
}

func statements(script string) (all []string) {
	for statement := range strings.SplitSeq(script, ";") {
		if statement = strings.TrimSpace(statement); statement != "" {
			all = append(all, statement)
		}
	}
	return all
}

// settle waits until all changes are published and every table is equal.
func (m *mirror) settle() {
	m.t.Helper()
	m.child.CatchUp(m.db, patience)
	count := len(m.db.Query("SELECT 1 FROM information_schema.TABLES WHERE TABLE_TYPE = 'BASE TABLE' AND TABLE_SCHEMA IN (?, ?)", m.schema, m.secondSchema))
	unequal := func(s admin.TableState) bool { return s.State != admin.TableEqual && s.Table != m.schema+".keyless" }
	m.child.Await("equal tables", patience, func(r *admin.Report) bool {
		states := r.Destinations[0].Sinks[0].Notes().Tables
		return len(states) == count && !slices.ContainsFunc(states, unequal)
	})
}
