//go:build integration

package apps

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// patience allows for the default load, with which repairs pause for most of the time.
const patience = 20 * time.Minute

const startPatience = 3 * time.Minute

// mirror is a pipeline with the file from init --mirror.
type mirror struct {
	t                      *testing.T
	db                     *testenv.Server
	kafka                  *testenv.KafkaCluster
	name, database, prefix string
	file, admin            string
	child                  *process.Child
}

// newMirror writes the file. A prefix separates its destination and topics from
// those of another mirror; without one, the file stays as init wrote it.
func newMirror(t *testing.T, db *testenv.Server, database, prefix string) *mirror {
	m := &mirror{
		t: t, db: db, kafka: testenv.Kafka(t), name: cmp.Or(prefix, "live"), database: database, prefix: prefix,
		file: filepath.Join(t.TempDir(), "config.yaml"), admin: process.FreeAddress(t),
	}
	source := fmt.Sprintf("mysql://%s:%s@%s/%s", db.ReplUser, db.ReplPassword, db.Addr, database)
	process.Command(t, "init", source, "--mirror", "--format", "canal-json", "--kafka", m.kafka.Bootstrap[0], "--name", prefix+database, "--admin", m.admin, "-c", m.file).Expect(0)
	text, err := os.ReadFile(m.file)
	if err == nil {
		err = os.WriteFile(m.file, []byte(strings.Replace(string(text), `topic: "`, `topic: "`+prefix, 1)), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func (m *mirror) errorf(format string, args ...any) {
	m.t.Helper()
	m.t.Errorf("%s: %s", m.name, fmt.Sprintf(format, args...))
}

func (m *mirror) run(program string, args ...string) {
	cmd := exec.CommandContext(m.t.Context(), program, args...)
	cmd.Env = append(cmd.Environ(), "PATH="+filepath.Dir(process.Binary(m.t))+":"+os.Getenv("PATH"))
	if out, err := cmd.CombinedOutput(); err != nil {
		m.t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
}

// runFix pastes a printed command into a shell, and confirms it.
func (m *mirror) runFix(command string) { m.run("sh", "-c", command+" --yes") }

func (m *mirror) start() {
	m.child = process.StartFile(m.t, m.file, m.admin, process.Options{})
	m.await("a healthy start", startPatience, func(r *admin.Report) bool {
		snapshot := r.Destinations[0].Snapshot
		return r.Destinations[0].Connected && r.Healthy() && snapshot != nil && len(snapshot.Queue) == 0
	})
}

func (m *mirror) stop() {
	m.child.Stop()
	for line := range strings.Lines(m.child.Log()) {
		if strings.Contains(line, "level=ERROR") {
			m.errorf("logged %s", line)
		}
	}
}

// await fails at once after a stop, which the process itself survives.
func (m *mirror) await(what string, atMost time.Duration, done func(*admin.Report) bool) {
	m.t.Helper()
	m.child.Await(m.name+": "+what, atMost, func(r *admin.Report) bool {
		d := r.Destinations[0]
		if d.State == "failed" || d.Sinks[0].State == "failed" {
			m.t.Fatalf("%s stopped: %s", m.name, cmp.Or(d.Sinks[0].Error, d.Error))
		}
		return done(r)
	})
}

// settle waits until the mirror has nothing left to do, and returns the states by table name.
func (m *mirror) settle(tables map[string]table) (states map[string]admin.TableState) {
	file, offset := m.db.LogEnd()
	m.await("the end of the binlog", patience, func(r *admin.Report) bool {
		d := r.Destinations[0]
		return d.Position == fmt.Sprint(file, ":", offset) && d.Sinks[0].Behind == 0
	})
	m.await("a final state of each table", patience, func(r *admin.Report) bool {
		states = map[string]admin.TableState{}
		for _, state := range r.Destinations[0].Sinks[0].Notes().Tables {
			if state.State == admin.TableUnchecked || state.State == admin.TableRepairing {
				return false
			}
			states[strings.TrimPrefix(state.Table, m.database+".")] = state
		}
		for name := range tables {
			if _, listed := states[name]; !listed {
				return false
			}
		}
		return r.Healthy()
	})
	return states
}

// topics returns the messages of all the mirror's topics, by table name.
func (m *mirror) topics() map[string][]message {
	listed, err := m.kafka.Admin().ListTopics(m.t.Context())
	if err != nil {
		m.t.Fatal(err)
	}
	topics := map[string][]message{}
	for _, topic := range listed.Names() {
		if name, ok := strings.CutPrefix(topic, m.prefix+m.database+"."); ok {
			topics[name] = m.read(topic)
		}
	}
	return topics
}

func (m *mirror) read(topic string) (messages []message) {
	consume.Kafka(m.t, m.kafka.Bootstrap, topic, false, func(raw workload.Message) {
		decoded, err := decode(raw)
		if err != nil {
			m.t.Fatalf("%s, key %s: %v", topic, raw.Key, err)
		}
		messages = append(messages, decoded)
	})
	return messages
}
