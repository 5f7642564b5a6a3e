//go:build integration

package release

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

const (
	toKafka  = " --kafka $KAFKA"
	toPulsar = " --pulsar $PULSAR_URL --pulsar-admin $PULSAR_ADMIN"
	toFile   = " --file $DIR/lines"
)

// initCase is one use of init.
type initCase struct {
	name, flags string
	wholeServer bool // the URL names no database
	quick       bool
}

var initCases = []initCase{
	{name: "no flags", wholeServer: true, quick: true},
	{name: "server", flags: toKafka, wholeServer: true, quick: true},
	{name: "tables", flags: toFile + " --tables $DB.t,$DB.settled --snapshot --admin off", wholeServer: true, quick: true},
	{name: "mirror", flags: toKafka + " --mirror", quick: true},
	{name: "mirror on Pulsar", flags: toPulsar + " --mirror", quick: true},
	{name: "mirror of a server", flags: toKafka + " --mirror", wholeServer: true},
	{name: "exclusion", flags: toKafka + " --mirror --tables $DB.*,!$DB.cards", quick: true},
	{name: "Kafka", flags: toKafka},
	{name: "Pulsar", flags: toPulsar},
	{name: "file", flags: toFile},
	{name: "protobuf", flags: toKafka + " --format canal-protobuf"},
	{name: "maxwell", flags: toKafka + " --format maxwell --snapshot"},
	{name: "debezium", flags: toKafka + " --format debezium", quick: true},
	{name: "debezium on Pulsar", flags: toPulsar + " --format debezium"},
	{name: "flat", flags: toFile + " --format flat"},
	{name: "avro", flags: toKafka + " --format avro --registry $REGISTRY --mirror"},
	{name: "avro on Pulsar", flags: toPulsar + " --format avro"},
	{name: "for clickhouse", flags: toKafka + " --for clickhouse"},
	{name: "for flink", flags: toKafka + " --for flink"},
	{name: "for mysql", flags: toKafka + " --for mysql"},
	{name: "for postgres", flags: toKafka + " --for postgres"},
	{name: "for postgres on Pulsar", flags: toPulsar + " --for postgres"},
}

func (c initCase) has(flag string) bool { return strings.Contains(c.flags, flag) }

func (c initCase) isMirror() bool { return c.has("--mirror") || c.has("--for ") }

// TestUpgradeFilesOfInit kills a release under writes, while it runs the file of its own init. The current
// binary must resume without an edit, a new epoch or a comparison, and publish each row once (I5).
func TestUpgradeFilesOfInit(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release09, func(t *testing.T, r release) {
		for _, c := range initCases {
			t.Run(c.name, func(t *testing.T) {
				if !c.quick {
					testenv.FullOnly(t)
				}
				t.Parallel()
				c.upgrade(t, r)
			})
		}
	})
}

func (c initCase) upgrade(t *testing.T, r release) {
	db := c.server(t)
	w, current := newWorkspace(t, db), process.Binary(t)
	w.sql("CREATE TABLE t (id INT PRIMARY KEY, p INT, email VARCHAR(40), twice INT AS (p * 2) STORED)",
		"CREATE TABLE settled LIKE t", "INSERT INTO settled (id, p) VALUES (1, 1)")
	c.writeFile(w, r)
	w.mustRun(r.binary, "run --once") // fixes the start, and proves a mirror's tables equal
	settled := len(c.published(w, "settled"))
	w.sql("SET sql_log_bin = 0", "UPDATE settled SET p = 2") // only a comparison or a snapshot would publish this

	writer := startInserting(t, db, w.name+".t")
	publishMore := func(binary string) *process.Child {
		options := process.Options{Binary: binary, Env: []string{"MYSQL_PWD=" + w.password}}
		if c.flags == "" {
			options.Stdout = w.appendTo("lines")
		}
		p := process.StartFile(t, filepath.Join(w.dir, "config.yaml"), w.admin, options)
		goal := int(writer.rows.Load()) + 20
		process.Eventually(t, "new rows", patience, func() bool { return len(c.published(w, "t")) >= goal })
		return p
	}
	publishMore(r.binary).Kill()
	w.saveFixture(r)
	epochs := w.epochs(r.binary)
	if c.has("--snapshot") && c.has(toKafka) { // the exception in the changelog
		w.edit("codec: maxwell", "codec: maxwell\n        mirror: false")
	}
	p := publishMore(current)
	writer.stop()
	if !c.has("--admin off") {
		w.catchUp(p)
		w.mustRun(current, "status --require-healthy")
	}
	p.Stop()
	w.mustRun(current, "run --once") // it does all that is due

	if now := w.epochs(current); !slices.Equal(now, epochs) {
		t.Errorf("the epochs changed from %d to %d", epochs, now)
	}
	if now := len(c.published(w, "settled")); now != settled || c.isMirror() && settled != 1 {
		t.Errorf("a settled table had %d messages, and now has %d", settled, now)
	}
	c.requireEachOnce(w, int(writer.rows.Load()))
}

// server is private if the file captures all of it.
func (c initCase) server(t *testing.T) *testenv.Server {
	if c.wholeServer && !c.has("--tables") {
		return testenv.NewMySQL(t, "mysql")
	}
	return testenv.MySQL(t, "mysql")
}

// writeFile runs init, for an account that may read only what the file captures.
func (c initCase) writeFile(w *workspace, r release) {
	readable := "$DB.*"
	if c.wholeServer && !c.has("--tables") {
		readable = "*.*"
	}
	w.sql(fmt.Sprintf("CREATE USER $DB IDENTIFIED BY '%s'", w.password),
		"GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO $DB", "GRANT SELECT ON "+readable+" TO $DB")
	line := "init mysql://$DB@$HOST:$PORT"
	if !c.wholeServer {
		line += "/$DB"
	}
	// The name keeps the pipelines apart on a shared broker, and the address keeps their listeners apart.
	line += " --no-check --name $DB --admin $ADMIN" + c.flags
	if c.has("$PULSAR") {
		pulsar := testenv.Pulsar(w.t)
		w.placeholders = append(w.placeholders, "$PULSAR_URL", pulsar.URL, "$PULSAR_ADMIN", pulsar.AdminURL)
	}
	if c.has("$REGISTRY") {
		w.placeholders = append(w.placeholders, "$REGISTRY", testenv.SchemaRegistry(w.t).URL)
	}
	w.mustRun(r.binary, line)
}

// prefixedTopics matches the codecs whose topics begin with the destination's name.
var prefixedTopics = regexp.MustCompile(`codec: (debezium|avro)`)

// published returns the messages of a table.
func (c initCase) published(w *workspace, table string) (messages []workload.Message) {
	topic := w.name + "." + table
	if prefixedTopics.MatchString(w.read("config.yaml")) {
		topic = w.name + "." + topic
	}
	add := func(m workload.Message) { messages = append(messages, m) }
	switch {
	case c.has(toKafka):
		return w.topic(topic)
	case c.has(toPulsar):
		consume.Pulsar(w.t, w.expand("$PULSAR_URL"), "persistent://public/default/"+topic, add)
	default:
		w.readSinkFile(topic, add)
	}
	return messages
}

// appendTo opens a file for appending, after any line that a crash has left unfinished.
func (w *workspace) appendTo(name string) *os.File {
	f, err := os.OpenFile(filepath.Join(w.dir, name), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { _ = f.Close() })
	if _, err := f.WriteString("\n"); err != nil {
		w.t.Fatal(err)
	}
	return f
}

// readSinkFile reads a topic from the output of a file sink. It skips unfinished lines.
func (w *workspace) readSinkFile(topic string, each func(workload.Message)) {
	for line := range strings.Lines(w.read("lines")) {
		var m struct {
			Topic      string
			Key, Value json.RawMessage
		}
		if json.Unmarshal([]byte(line), &m) == nil && m.Topic == topic {
			each(workload.Message{Key: m.Key, Value: m.Value})
		}
	}
}

// requireEachOnce expects one message for each row of table t. A file sink delivers
// at least once, so it may repeat a message, with the same bytes.
func (c initCase) requireEachOnce(w *workspace, rows int) {
	exactlyOnce := c.has(toKafka) || c.has(toPulsar)
	values := map[string]string{}
	for _, m := range c.published(w, "t") {
		first, repeated := values[string(m.Key)]
		if repeated && (exactlyOnce || first != string(m.Value)) {
			w.t.Fatalf("the key %q has the messages %q and %q", m.Key, first, m.Value)
		}
		values[string(m.Key)] = string(m.Value)
	}
	if len(values) != rows {
		w.t.Errorf("%d rows were inserted, and %d published", rows, len(values))
	}
}

// inserter adds rows to a table in the background.
type inserter struct {
	rows atomic.Int64
	stop func()
}

func startInserting(t *testing.T, db *testenv.Server, table string) *inserter {
	conn := db.Connect("")
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	in := &inserter{stop: func() {
		cancel()
		running.Wait()
	}}
	t.Cleanup(in.stop)
	running.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			if _, err := conn.Execute(fmt.Sprintf("INSERT INTO %s (id, p) VALUES (%d, 1)", table, in.rows.Load()+1)); err != nil {
				t.Error(err)
				return
			}
			in.rows.Add(1)
		}
	})
	return in
}
