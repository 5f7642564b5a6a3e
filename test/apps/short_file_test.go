//go:build integration

package apps

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// shortFile is that of the README. A test adds only its addresses.
const shortFile = `destinations:
  - source: mysql://%s:${MYSQL_PWD}@%s/%s
    sinks: [{%s, codec: maxwell, mirror: true}]
`

// broker is what differs between Kafka and Pulsar. Each has a default retention of seconds.
type broker struct {
	section string
	read    func(topic string, each func(workload.Message))
	age     func(topics []string) // returns once the broker has removed all that it may
}

func kafkaBroker(t *testing.T) broker {
	k := testenv.NewKafka(t, 1, "log.retention.ms=2000", "log.retention.check.interval.ms=500", "log.initial.task.delay.ms=0")
	return broker{
		section: fmt.Sprintf("kafka: {brokers: %q}", k.Bootstrap[0]),
		read:    func(topic string, each func(workload.Message)) { consume.Kafka(t, k.Bootstrap, topic, false, each) },
		age:     func([]string) { awaitExpiry(t, k) },
	}
}

// awaitExpiry waits until a new message has left a topic with the default settings.
func awaitExpiry(t *testing.T, k *testenv.KafkaCluster) {
	topic := k.Topic(1)
	producer, err := kgo.NewClient(kgo.SeedBrokers(k.Bootstrap...), kgo.DefaultProduceTopic(topic))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	if err := producer.ProduceSync(t.Context(), kgo.StringRecord("row")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	process.Eventually(t, "the expiry of a message", startPatience, func() bool {
		starts, err := k.Admin().ListStartOffsets(t.Context(), topic)
		return err == nil && starts[topic][0].Offset > 0
	})
}

func pulsarBroker(t *testing.T) broker {
	p := testenv.NewPulsar(t, testenv.PulsarShortTimers("brokerDeduplicationProducerInactivityTimeoutMinutes=360")...)
	return broker{
		section: fmt.Sprintf("pulsar: {url: %q, admin_url: %q}", p.URL, p.AdminURL),
		read:    func(topic string, each func(workload.Message)) { consume.PulsarCompacted(t, p.URL, topic, each) },
		age: func(topics []string) {
			for _, topic := range topics {
				leaveCompactedView(t, p, "persistent://public/default/"+topic)
			}
		},
	}
}

// leaveCompactedView does what happens to a topic within a day: it is compacted, and its hold ends.
func leaveCompactedView(t *testing.T, p *testenv.PulsarBroker, topic string) {
	p.Compact(topic)
	process.Retry(t, startPatience, func() error {
		p.Admin(http.MethodPost, topic+"/subscription/binlogmq-hold/skip_all", "")
		p.ReloadCompacted(topic)
		p.Admin(http.MethodPost, topic+"/trim", "")
		text := p.Admin(http.MethodGet, topic+"/internalStats", "")
		var stats struct{ NumberOfEntries int }
		if json.Unmarshal([]byte(text), &stats) != nil || stats.NumberOfEntries > 0 {
			return errors.New("messages remain: " + text)
		}
		return nil
	})
}

// shop is a pipeline whose account has only the documented grants.
type shop struct {
	t           *testing.T
	db          *testenv.Server
	name, other string // the captured database, and one that is not captured at first
	dir         string
	log         string // of all runs
}

const shopPassword = "MYSQL_PWD=change-me"

func newShop(t *testing.T) *shop {
	db := testenv.MySQL(t, "mysql")
	s := &shop{t: t, db: db, name: db.Database(), other: db.Database(), dir: t.TempDir()}
	s.exec("CREATE USER $USER IDENTIFIED BY 'change-me'",
		"GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO $USER",
		"GRANT SELECT ON $SHOP.* TO $USER")
	t.Cleanup(func() { s.exec("DROP USER $USER") })
	s.exec("CREATE TABLE $SHOP.customers (id INT PRIMARY KEY, name VARCHAR(40))",
		"CREATE TABLE $SHOP.orders (id INT PRIMARY KEY, customer INT, total DECIMAL(8,2), "+
			"FOREIGN KEY (customer) REFERENCES $SHOP.customers (id) ON DELETE CASCADE ON UPDATE CASCADE)",
		"CREATE TABLE $SHOP.carts (id INT PRIMARY KEY)",
		"CREATE TABLE $OTHER.contacts (id INT PRIMARY KEY, email VARCHAR(40))",
		"INSERT INTO $SHOP.customers VALUES (1, 'Ada'), (2, 'Grace'), (3, 'Edsger'), (4, 'Barbara')",
		// Customer 2 and the carts each have more rows than max_deletes allows.
		"INSERT INTO $SHOP.carts WITH RECURSIVE n (id) AS (SELECT 101 UNION ALL SELECT id + 1 FROM n WHERE id < 250) SELECT id FROM n",
		"INSERT INTO $SHOP.orders SELECT id, 2, 1.50 FROM $SHOP.carts",
		"INSERT INTO $SHOP.orders VALUES (10, 1, 19.90), (13, 3, 3.00), (14, 4, 4.00)",
		"INSERT INTO $OTHER.contacts VALUES (1, 'a@example.com'), (2, 'b@example.com')")
	return s
}

func (s *shop) user() string { return "shop" + s.name[len(s.name)-8:] }

func (s *shop) file() string { return filepath.Join(s.dir, "config.yaml") }

func (s *shop) exec(statements ...string) {
	s.t.Helper()
	for _, text := range statements {
		s.db.Exec(strings.NewReplacer("$SHOP", s.name, "$OTHER", s.other, "$USER", s.user()).Replace(text))
	}
}

func (s *shop) command(args ...string) *process.Cmd {
	cmd := process.Command(s.t, args...)
	cmd.Dir = s.dir
	cmd.Env = append(cmd.Env, shopPassword)
	return cmd
}

func (s *shop) write(text string) {
	if err := os.WriteFile(s.file(), []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// runOnce publishes everything, and repairs without the delay. It fails if a table needs a person.
func (s *shop) runOnce() {
	s.t.Helper()
	s.log += s.command("run", "--once").Within(startPatience).Expect(0)
}

// runUntilKilled starts binlogmq, calls work, and kills the process once it has published the logged changes.
func (s *shop) runUntilKilled(work func()) {
	s.t.Helper()
	child := process.StartFile(s.t, s.file(), "", process.Options{Dir: s.dir, Env: []string{shopPassword}})
	work()
	file, offset := s.db.LogEnd()
	process.Retry(s.t, startPatience, func() error {
		select {
		case <-child.Ended():
			s.t.Fatal("binlogmq has stopped")
		default:
		}
		status := s.command("status", "--json").Result()
		var report admin.Report
		if json.Unmarshal([]byte(status.Stdout), &report) != nil || !report.Healthy() || len(report.Destinations) == 0 {
			return errors.New(status.Stdout + status.Stderr)
		}
		if d := &report.Destinations[0]; !d.Connected || !process.HasRead(d, file, offset) || d.Sinks[0].Behind > 0 {
			return errors.New("work remains: " + status.Stdout)
		}
		return nil
	})
	child.Kill()
	s.log += child.Log()
}

// decodeMaxwell returns a message as canal-json would have it.
func decodeMaxwell(raw workload.Message) (m message, err error) {
	m.key = fmt.Sprintf("%d %s", raw.Partition, raw.Key)
	if len(raw.Value) == 0 {
		return m, nil
	}
	var value struct {
		Type string
		Data row
	}
	decoder := json.NewDecoder(bytes.NewReader(raw.Value))
	decoder.UseNumber()
	err = decoder.Decode(&value)
	m.Type = strings.ToUpper(strings.TrimPrefix(value.Type, "bootstrap-"))
	m.Data[0] = value.Data
	return m, err
}

// requireCopy reads a topic for the first time.
func (s *shop) requireCopy(b broker, topic string) {
	s.t.Helper()
	var messages []message
	b.read(topic, func(raw workload.Message) {
		m, err := decodeMaxwell(raw)
		if err != nil {
			s.t.Fatalf("%s, key %s: %v", topic, raw.Key, err)
		}
		messages = append(messages, m)
	})
	database, name, _ := strings.Cut(topic, ".")
	want := readTables(s.db, database)[name]
	if err := want.compare(messages); err != nil || len(want.rows) == 0 {
		s.t.Errorf("%s differs from SELECT: %v", topic, err)
	}
}

// The short file keeps its promise after the broker's retention has passed, and asks nobody.
func TestShortFileKeepsACopy(t *testing.T) {
	t.Parallel()
	for kind, newBroker := range map[string]func(*testing.T) broker{"kafka": kafkaBroker, "pulsar": pulsarBroker} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			b, s := newBroker(t), newShop(t)
			file := fmt.Sprintf(shortFile, s.user(), s.db.Addr, s.name, b.section)
			s.write(file)
			s.runOnce()
			topics := []string{s.name + ".customers", s.name + ".orders", s.name + ".carts"}
			b.age(topics)

			s.runUntilKilled(func() {
				s.exec("UPDATE $SHOP.customers SET name = 'Ada L.' WHERE id = 1",
					"DELETE FROM $SHOP.customers WHERE id = 2",
					"TRUNCATE $SHOP.carts",
					"INSERT INTO $SHOP.carts VALUES (1)")
				s.db.Percona("pt-online-schema-change", "D="+s.name+",t=orders", "--alter=ADD note VARCHAR(9) NOT NULL DEFAULT 'none'", "--execute")
			})
			s.exec("DELETE FROM $SHOP.customers WHERE id = 3",
				"UPDATE $SHOP.customers SET id = 5 WHERE id = 4",
				"UPDATE $SHOP.orders SET id = 16 WHERE id = 10",
				"CREATE TABLE $SHOP.coupons (code VARCHAR(10) PRIMARY KEY)",
				"INSERT INTO $SHOP.coupons VALUES ('spring')")
			s.runOnce()

			s.exec("GRANT SELECT ON $OTHER.* TO $USER")
			s.write(file + fmt.Sprintf("    tables: [%s.*, %s.contacts]\n", s.name, s.other))
			s.runOnce()

			topics = append(topics, s.name+".coupons", s.other+".contacts")
			b.age(topics)
			for _, topic := range topics {
				s.requireCopy(b, topic)
			}
			var left struct{ Drift, Tables []any }
			out := s.command("recover", "--json").ExpectResult(0).Stdout
			if err := json.Unmarshal([]byte(out), &left); err != nil || len(left.Drift)+len(left.Tables) > 0 || strings.Contains(s.log, "approval") {
				t.Errorf("an operator is needed:\n%s\n%s", out, s.log)
			}
		})
	}
}
