//go:build integration

package release

import (
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// oldFile is a hand-written file of an earlier release that the current release refuses or stops with.
type oldFile struct {
	release     string
	text        string
	afterStart  []string // statements that the release reads
	rows        []string // statements that add a row with the ID $N to each topic
	topics      []string // on Kafka, or on Pulsar if they have a scheme
	corrections []correction
	rowStops    []string                 // the ends of the warnings about rows
	stop        func(*process.Child)     // ends the release
	state       func() map[string]string // what a check must not change
}

// correction is an edit that check must ask for. In replacement, $LINE stands for printed.
type correction struct{ printed, old, replacement string }

// upgrade follows the changelog: it runs check alongside the release, and adds what that one run has printed.
func (w *workspace) upgrade(f oldFile) {
	t, current := w.t, process.Binary(w.t)
	rows := 0
	addRows := func() {
		rows++
		for _, statement := range f.rows {
			w.sql(strings.ReplaceAll(statement, "$N", fmt.Sprint(rows)))
		}
	}
	w.write("config.yaml", f.text)
	p := w.start(checkout(t, f.release).binary)
	w.sql(f.afterStart...)
	addRows()
	w.catchUp(p) // a sink saves its state before it uses a new topic

	w.requireCorrections(current, f)
	addRows()
	w.catchUp(p) // it has kept its lock or lease, and its producers
	f.stop(p)

	// A running process changes its own state, so the comparison needs a stopped one.
	before := f.state()
	w.requireCorrections(current, f)
	if after := f.state(); len(before) == 0 || !maps.Equal(before, after) {
		t.Errorf("check has changed\n%q\nto\n%q", before, after)
	}

	for _, c := range f.corrections {
		w.edit(c.old, strings.ReplaceAll(c.replacement, "$LINE", c.printed))
	}
	addRows()
	w.mustRun(current, "check")
	w.mustRun(current, "run --once")
	for _, topic := range f.topics {
		w.requireDistinctKeys(topic, rows)
	}
	if out := w.mustRun(current, "check"); strings.Contains(out, "from its next start") || strings.Contains(out, "$$") {
		t.Errorf("check still warns of rows, or of a line that it has asked for:\n%s", out)
	}
}

func (w *workspace) requireCorrections(binary string, f oldFile) {
	w.t.Helper()
	out, code := w.run(binary, "check")
	wanted := slices.Clone(f.rowStops)
	for _, c := range f.corrections {
		wanted = append(wanted, c.printed)
	}
	missing := slices.DeleteFunc(wanted, func(text string) bool { return strings.Contains(out, w.expand(text)) })
	if code != 2 || len(missing) > 0 {
		w.t.Fatalf("check exits with %d, and does not print %q:\n%s", code, missing, out)
	}
	if strings.Contains(out, "publish to a new topic") {
		w.t.Errorf("check advises a new topic, although a line keeps the keys:\n%s", out)
	}
}

func (w *workspace) requireDistinctKeys(topic string, want int) {
	var messages []workload.Message
	if strings.HasPrefix(topic, "persistent://") {
		consume.Pulsar(w.t, testenv.Pulsar(w.t).URL, w.expand(topic), func(m workload.Message) { messages = append(messages, m) })
	} else {
		messages = w.topic(topic)
	}
	keys := map[string]bool{}
	for _, m := range messages {
		keys[string(m.Key)] = true
	}
	if len(messages) != want || len(keys) != want {
		w.t.Errorf("%s has %d messages with %d keys, want %d of each", topic, len(messages), len(keys), want)
	}
}

// TestCheckBeforeUpgradeWithFileState ends 0.9 with a crash, so the sinks first replay with the settings that are now refused (I5).
func TestCheckBeforeUpgradeWithFileState(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	w := newWorkspace(t, testenv.MySQL(t, "mysql"))
	w.sql("CREATE TABLE cards (id INT PRIMARY KEY)", "CREATE TABLE unused (id INT PRIMARY KEY)",
		"CREATE TABLE orders (id INT PRIMARY KEY, tenant INT, note TEXT, ssn TEXT, last4 TEXT AS (RIGHT(ssn, 4)) STORED)",
		"CREATE TABLE posts (id INT PRIMARY KEY, status ENUM('draft', 'live'))",
		"CREATE TABLE events (at TIMESTAMP NOT NULL PRIMARY KEY, total BIGINT UNSIGNED, small INT UNSIGNED, day DATE)")
	var keepEntries []string
	for i := range 11 { // one more than a stop names
		w.sql(fmt.Sprintf("CREATE TABLE users%02d (id INT PRIMARY KEY, email TEXT, lc%[1]d TEXT AS (LOWER(email)) STORED)", i))
		keepEntries = append(keepEntries, fmt.Sprintf("{table: '$DB.users%02d', keep: ['lc%[1]d']}", i))
	}
	const kafka = "kafka: { brokers: [$KAFKA], topics: { partitions: 1 } }"
	w.upgrade(oldFile{
		release: release09,
		text: `
meta: { file: { directory: $DIR/data }, save_interval: 1h }
admin: { listen: "$ADMIN", token: $TOKEN }
canal: { listen: "0.0.0.0:0" }
destinations:
  - name: $DB
    source: { address: "$HOST:$PORT", user: $USER, password: "${MYSQL_PWD}" }
    schema: information_schema
    tables: [$DB.*, "!$DB.cards"]
    columns: [{ table: $DB.orders, exclude: [ssn] }]
    snapshot: { tables: [] }
    sinks:
      - name: rules
        ` + kafka + `
        tombstones: ${UNSET:-}
        columns:
          - { table: $DB.users*, hash: [email] }
          - { table: $DB.orders, hash: [note], hash_secret: $PEPPER }
        filters: [{ table: $DB.orders, where: "tenant == 1" }]
      - { name: merged, ` + kafka + `, tables: [$DB.posts, $DB.unused], codec: flat, topic: $DB.merged, filters: [{ table: $DB.posts, where: "status != 'Draft'" }] }
      - { name: zoned, ` + kafka + `, tables: [$DB.events], time_zone: Europe/Berlin, topic: $DB.zoned }
      - { name: typed, ` + kafka + `, tables: [$DB.events], codec: debezium, topic: $DB.typed }
---
        window: 2MiB
`,
		afterStart: []string{"CREATE TABLE cards_copy LIKE cards", "CREATE TABLE orders_copy LIKE orders"},
		rows: []string{
			"INSERT INTO cards_copy VALUES ($N)", "INSERT INTO orders_copy (id, tenant) VALUES ($N, 2)", "INSERT INTO users00 (id, email) VALUES ($N, 'A')",
			"INSERT INTO posts VALUES ($N, 'live')", "INSERT INTO events VALUES ('2026-01-0$N', 1, 1, NULL)",
		},
		topics: []string{"$DB.cards_copy", "$DB.orders_copy", "$DB.users00", "$DB.merged", "$DB.zoned", "$DB.typed"},
		corrections: []correction{
			{"auth: false", "canal: {", "canal: { $LINE,"},
			{"history, log\n        -> remove the key", "schema: information_schema", ""},
			{"or remove the key to select all captured tables", "snapshot: { tables: [] }", ""},
			{":-false}", ":-}", "$LINE"},
			{"hash_format: plain", "hash: [email]", "hash: [email], $LINE"},
			{"$$ for a literal $", "$PEPPER", "$$PEPPER"},
			{"remove that line, or those settings", "---\n        window: 2MiB", ""},
			{`"$DB.cards_copy"`, `"!$DB.cards"`, `"!$DB.cards", $LINE`},
			{`{table: "$DB.orders_copy", inherit: false}`, "filters: [", "filters: [$LINE, "},
			{"{table: '$DB.orders', keep: ['last4']}, {table: '$DB.orders_copy', keep: ['last4']}", "columns: [", "columns: [$LINE, "},
			{strings.Join(keepEntries, ", "), "columns:\n", "columns:\n          - " + strings.Join(keepEntries, "\n          - ") + "\n"},
			{"'draft'", "'Draft'", "$LINE"},
			{"unique_keys: false", "name: merged,", "name: merged, $LINE,"},
			{"key_offsets: false", "name: zoned,", "name: zoned, $LINE,"},
		},
		rowStops: []string{
			"is not FULL; that is possible in: $DB.posts, $DB.unused\n",
			"2^63; that is possible in: $DB.events.total\n",
			"cannot hold; that is possible in: $DB.events.at\n",
		},
		stop:  (*process.Child).Kill,
		state: w.filesAndTopics,
	})
}

// TestCheckBeforeUpgradeFrom10 has one file that meets each row of the changelog's "What can stop an upgraded pipeline".
func TestCheckBeforeUpgradeFrom10(t *testing.T) {
	t.Parallel()
	w := newWorkspace(t, testenv.MySQL(t, "mysql"))
	w.sql("CREATE TABLE users (id INT PRIMARY KEY, email VARCHAR(20), login VARCHAR(20) DEFAULT (LOWER(email)))",
		fmt.Sprintf("CREATE USER $DB IDENTIFIED BY '%s'", w.password), "GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO $DB", "GRANT SELECT ON $DB.users TO $DB")
	rows := []string{"INSERT INTO users (id, email) VALUES ($N, 'A')"}
	for i, table := range []string{"items", "cards", "tokens", "east", "west"} {
		w.sql("CREATE TABLE "+table+" (id INT PRIMARY KEY)", "GRANT SELECT ON $DB."+table+" TO $DB")
		rows = append(rows, fmt.Sprintf("INSERT INTO %s VALUES (%d$N)", table, i+1))
	}
	const kafka = "kafka: { brokers: [$KAFKA], topics: { partitions: 1 } }"
	w.upgrade(oldFile{
		release: release10,
		text: `
meta: { file: { directory: $DIR/data } }
admin: { listen: "$ADMIN", token: $TOKEN }
destinations:
  - source: mysql://$DB:${MYSQL_PWD}@$HOST:$PORT/$DB
    start: snapshot
    snapshot: { tables: [$DB.items] } # it could repeat a row in the counted topics
    sinks:
      - { name: short, ` + kafka + `, topic: "{schema}.all_{table}" }
      - { name: unwrapped, ` + kafka + `, tables: [$DB.items], mirror: true, auto_repair: { delay: 100ms, load: 100% }, topic: "{schema}.{table}",
          codec: debezium, debezium: { schemas.enable: false, unwrap: { delete.tombstone.handling.mode: rewrite } } }
      - { name: derived, ` + kafka + `, auto_repair: false, tables: [$DB.users], columns: [{ table: $DB.users, exclude: [email] }] }
      - { name: excluded, ` + kafka + `, auto_repair: false, tables: [$DB.c*, $DB.t*, "!other.cards", "!*.token"] }
      - { name: east, ` + kafka + `, auto_repair: false, tables: [$DB.east], codec: flat, topic: $DB.shared }
      - { name: west, ` + kafka + `, auto_repair: false, tables: [$DB.west], codec: flat, topic: $DB.shared }
`,
		rows:   rows,
		topics: []string{"$DB.users", "$DB.cards", "$DB.tokens"},
		corrections: []correction{
			{"mirror: false", "name: short,", "name: short, $LINE,"},
			{"tombstones: false", "name: unwrapped,", "name: unwrapped, $LINE,"},
			{"{table: '$DB.users', keep: ['login']}", "columns: [", "columns: [$LINE, "},
			{`"$DB.cards"`, `"!*.token"`, `"!*.token", $LINE`},
			{`"$DB.tokens"`, `"!*.token"`, `"!*.token", $LINE`},
			{`tables: ["$DB.*"]`, "start:", "$LINE\n    start:"},
			{"unique_keys: false", "name: east,", "name: east, $LINE,"},
			{"unique_keys: false", "name: west,", "name: west, $LINE,"},
		},
		stop:  (*process.Child).Stop,
		state: w.filesAndTopics,
	})
}

// filesAndTopics describes the state directory, and names the workspace's Kafka topics.
func (w *workspace) filesAndTopics() map[string]string {
	all := map[string]string{}
	err := fs.WalkDir(os.DirFS(w.dir), "data", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := os.Lstat(filepath.Join(w.dir, path))
		if err != nil {
			return err
		}
		all[path] = info.Mode().String()
		if !entry.IsDir() {
			all[path] += fmt.Sprint(info.ModTime(), w.read(path))
		}
		return nil
	})
	if err != nil {
		w.t.Fatal(err)
	}
	topics, err := testenv.Kafka(w.t).Admin().ListTopics(w.t.Context())
	if err != nil {
		w.t.Fatal(err)
	}
	for _, name := range topics.Names() {
		if strings.Contains(name, w.name) {
			all["topic "+name] = ""
		}
	}
	return all
}

func TestCheckBeforeUpgradeWithStateInMySQL(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	db := testenv.NewMySQL(t, "mariadb") // private, because all its databases are captured
	w := newWorkspace(t, db)
	w.placeholders = append(w.placeholders, "$STATE", fmt.Sprintf("user: %s, password: %q", db.User, db.Password))
	w.sql("SET GLOBAL binlog_row_image = NOBLOB", "CREATE TABLE versions"+declaredPeriod, "CREATE TABLE t (id INT PRIMARY KEY)",
		fmt.Sprintf("CREATE USER $DB IDENTIFIED BY '%s'", w.password), "GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO $DB", "GRANT SELECT ON $DB.* TO $DB")
	w.upgrade(oldFile{
		release: release09,
		text: `
meta: { mysql: { address: "$HOST:$PORT", $STATE, database: saved } }
admin: { listen: "$ADMIN" }
destinations:
  - name: $DB
    source: { address: "$HOST:$PORT", user: $DB, password: "${MYSQL_PWD}" }
    sinks: [{ name: k, kafka: { brokers: [$KAFKA] }, codec: flat }]
`,
		rows:   []string{"INSERT INTO versions (id) VALUES ($N)", "INSERT INTO t VALUES ($N)"},
		topics: []string{"$DB.versions", "$DB.t"},
		corrections: []correction{
			{"read_only: true", "admin: {", "admin: { $LINE,"},
			{`tables: ["*.*"]`, "sinks:", "$LINE\n    sinks:"},
			{"system_versioned: live", "sinks:", "$LINE\n    sinks:"},
			{"allow_partial_rows: true", "codec: flat", "codec: flat, $LINE"},
		},
		stop: (*process.Child).Stop,
		state: func() map[string]string {
			file, offset := w.logEnd() // the server logs each write to the state
			return map[string]string{file: fmt.Sprint(offset)}
		},
	})
}

func TestCheckBeforeUpgradeWithStateInZooKeeper(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	w, servers, broker := newWorkspace(t, testenv.MySQL(t, "mysql")), testenv.ZooKeeper(t).Servers, testenv.Pulsar(t)
	w.placeholders = append(w.placeholders, "$ZOOKEEPER", servers[0], "$PULSAR", broker.URL)
	w.sql("CREATE TABLE t (id INT PRIMARY KEY, price DECIMAL(4,2))", "CREATE TABLE unused LIKE t", "CREATE TABLE cards LIKE t", "CREATE TABLE keys_ LIKE t")
	w.upgrade(oldFile{
		release: release09,
		text: `
meta: { zookeeper: { servers: "$ZOOKEEPER", root: /$DB } }
admin: { listen: "$ADMIN", token: $TOKEN }
destinations:
  - name: $DB
    source: { address: "$HOST:$PORT", user: $USER, password: "${MYSQL_PWD}" }
    tables: ["!$DB.cards", "$DB.*"]
    sinks:
      - name: p
        pulsar: { url: "$PULSAR" }
        codec: avro
        topic: $DB.{table}
        tables:
          - $DB.*
          - ! $DB.keys_
`,
		rows:   []string{"INSERT INTO t VALUES ($N, 12.34)"},
		topics: []string{"persistent://public/default/$DB.t"},
		corrections: []correction{
			{"auth: false", "zookeeper: {", "zookeeper: { $LINE,"},
			{`["$DB.*", "!$DB.cards"]`, `["!$DB.cards", "$DB.*"]`, "$LINE"},
			{"in quotes and without a space", "! $DB.keys_", `"!$DB.keys_"`},
			{"types: declared", "codec: avro", "codec: avro\n        avro: { $LINE }"},
		},
		stop: (*process.Child).Stop,
		state: func() map[string]string {
			all := znodes(t, servers, "/"+w.name)
			for _, topic := range regexp.MustCompile(w.name+`[^"]*`).FindAllString(broker.Admin(http.MethodGet, "persistent/public/default", ""), -1) {
				subscriptions := broker.Admin(http.MethodGet, "persistent/public/default/"+topic+"/subscriptions", "")
				all[topic] = fmt.Sprint(strings.Contains(subscriptions, "binlogmq-hold")) // a reader's may outlast it briefly
			}
			return all
		},
	})
}

// znodes returns the versions of the data, the children and the ACL of each node in a tree.
func znodes(t *testing.T, servers []string, root string) map[string]string {
	conn, _, err := zk.Connect(servers, 30*time.Second, zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	var all map[string]string
	process.Retry(t, patience, func() error {
		all, err = readZnodes(conn, root)
		return err
	})
	return all
}

// readZnodes fails while the nodes of a session remain.
func readZnodes(conn *zk.Conn, root string) (map[string]string, error) {
	all := map[string]string{}
	for queue := []string{root}; len(queue) > 0; queue = queue[1:] {
		children, stat, err := conn.Children(queue[0])
		if err != nil {
			return nil, err
		}
		if stat.EphemeralOwner != 0 {
			return nil, fmt.Errorf("%s belongs to a session", queue[0])
		}
		all[queue[0]] = fmt.Sprint(stat.Version, stat.Cversion, stat.Aversion)
		for _, child := range children {
			queue = append(queue, queue[0]+"/"+child)
		}
	}
	return all, nil
}
