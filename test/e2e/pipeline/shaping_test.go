//go:build integration

package pipeline

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// shapingCase is a feature under the kill loop. It runs as one sink per broker.
//
// In settings and SQL, $DB is the database. In settings, $TOPIC is the sink's
// topic prefix. In writes, $ID and $PHASE are those of the round.
type shapingCase struct {
	name          string
	before, after string // sink settings in YAML flow style; after defaults to before
	tables        string // the sink's tables unless the settings have some; a and b by default
	transactional bool   // also run with Kafka's transactional delivery
	captured      string // a column rule that the destination gains with the second settings

	prepare func(t *testing.T, c *shapingCase) // starts further servers and completes the settings
	setup   []string                           // creates further tables
	writes  []string                           // joins each round's first transaction
	verify  func(t *testing.T, s *shapingSink)
}

// shapingCases has a file per feature.
var shapingCases = slices.Concat(
	formatCases,
	outboxCases,
	ruleCases,
)

// The phase of a row says when it was written.
const (
	phaseExisting = "phase-existing" // before the first start
	phaseEarly    = "phase-early"    // under the first settings
	phaseLate     = "phase-late"     // after their last kill
	phaseFinal    = "phase-final"    // after the last kill with table c captured
)

// shapingRun writes in rounds. A round inserts its ID into the tables a, b and c
// with state "open". If the ID is odd, it then sets the state to "closed". If it
// is a multiple of 5, it then deletes the rows.
type shapingRun struct {
	*run
	cases        []shapingCase
	sinks        []*shapingSink
	state        string
	phases       []string // by ID
	lateSnapshot string   // ID of the snapshot that runs under the second settings
}

type shapingSink struct {
	*shapingRun
	shapingCase
	broker string // kafka, transactional or pulsar
	prefix string
}

// TestShapingSurvivesKills kills one process with all cases during streaming,
// snapshots and replays, and changes its settings while it is down.
// BINLOGMQ_SHAPING_KILLS sets the kills per configuration.
func TestShapingSurvivesKills(t *testing.T) {
	t.Parallel()
	r, rng := newShapingRun(t), rand.New(rand.NewPCG(*seed, 9))
	kills, _ := strconv.Atoi(os.Getenv("BINLOGMQ_SHAPING_KILLS"))
	kills = cmp.Or(kills, testenv.ByTier(1, 3))
	r.rounds(phaseExisting, 30)

	p := r.start(false, "")
	r.awaitSnapshots(p)
	for range kills {
		r.rounds(phaseEarly, 1+rng.IntN(10))
		p.Kill()
		p = r.start(false, "")
		r.rounds(phaseEarly, 10)
		r.settle(p)
	}
	r.rounds(phaseEarly, 5)
	p.Kill()

	r.rounds(phaseLate, 20)
	r.requestSnapshot()
	for range kills {
		p = r.start(true, "")
		r.rounds(phaseLate, 5)
		p.Await("a replay in progress", patience, func(report *admin.Report) bool {
			return slices.ContainsFunc(report.Destinations[0].Sinks, func(s admin.Sink) bool { return s.Rows > 0 }) || strings.Contains(p.Log(), replayComplete)
		})
		time.Sleep(time.Duration(rng.IntN(2000)) * time.Millisecond)
		p.Kill()
	}
	p = r.start(true, "")
	r.awaitReplays(p)
	r.awaitSnapshots(p)
	r.rounds(phaseLate, 10)
	r.settle(p)
	p.Kill()

	r.rounds(phaseFinal, 10)
	p = r.start(true, `, "!$DB.c"`)
	r.awaitReplays(p)
	p.Await("new epochs", patience, func(*admin.Report) bool { return strings.Count(p.Log(), "starting a new epoch") >= len(r.sinks) })
	r.rounds(phaseFinal, 5)
	r.settle(p)
	p.Stop()
	for _, s := range r.sinks {
		t.Run(s.name+"/"+s.broker, func(t *testing.T) {
			t.Parallel()
			s.shapingCase.verify(t, s)
		})
	}
}

func newShapingRun(t *testing.T) *shapingRun {
	db := testenv.MySQL(t, "mysql84")
	r := &shapingRun{run: &run{t: t, db: db, schema: db.Database()}, state: t.TempDir()}
	for _, table := range []string{"a", "b", "c"} {
		db.Exec(fmt.Sprintf("CREATE TABLE %s.%s (id INT PRIMARY KEY, phase VARCHAR(20), state VARCHAR(10), tenant INT, price DECIMAL(8,2), "+
			"email VARCHAR(50), phone VARCHAR(20), password VARCHAR(20), bio TEXT)", r.schema, table))
	}
	for _, c := range shapingCases {
		if strings.Contains(c.name, "Avro") && !testenv.Full() {
			continue // test/compat covers Avro in the quick tier
		}
		if c.prepare != nil {
			c.prepare(t, &c)
		}
		for _, sql := range c.setup {
			db.Exec(strings.ReplaceAll(sql, "$DB", r.schema))
		}
		r.cases = append(r.cases, c)
		brokers := []string{"kafka", "pulsar", "transactional"}
		if c.name != "outbox" { // the quick tier runs one case on every broker
			brokers = testenv.ByTier(brokers[:1], brokers)
		}
		for _, broker := range brokers {
			if broker != "transactional" || c.transactional {
				r.sinks = append(r.sinks, &shapingSink{r, c, broker, fmt.Sprintf("%s.s%d", r.schema, len(r.sinks))})
			}
		}
	}
	return r
}

func (r *shapingRun) rounds(phase string, n int) {
	conn := r.db.Connect(r.schema)
	eachTable := func(sql string) (all []string) {
		for _, table := range []string{"a", "b", "c"} {
			all = append(all, strings.ReplaceAll(sql, "$TABLE", table))
		}
		return all
	}
	statements := append([]string{"BEGIN"}, eachTable("INSERT INTO $TABLE VALUES ($ID, '$PHASE', 'open', $ID % 4, $ID.25, 'private$ID@x', 'private-phone', 'private-password', 'bio private')")...)
	for _, c := range r.cases {
		statements = append(statements, c.writes...)
	}
	statements = slices.Concat(statements, []string{"COMMIT", "BEGIN"}, eachTable("UPDATE $TABLE SET state = 'closed' WHERE id = $ID AND id % 2 = 1"),
		eachTable("DELETE FROM $TABLE WHERE id = $ID AND id % 5 = 0"), []string{"COMMIT"})
	for range n {
		fields := strings.NewReplacer("$DB", r.schema, "$ID", strconv.Itoa(len(r.phases)), "$PHASE", phase)
		for _, sql := range statements {
			if _, err := conn.Execute(fields.Replace(sql)); err != nil {
				r.t.Fatal(err)
			}
		}
		r.phases = append(r.phases, phase)
	}
}

// start saves cursors rarely, so that a kill leaves published messages after them.
func (r *shapingRun) start(changed bool, moreTables string) *process.Child {
	r.config = fmt.Sprintf(`
meta: { file: { directory: %q }, save_interval: 1h }
destinations:
  - name: $DB
    source: { address: %q, user: %s, password: %s }
    tables: ["$DB.*"%s]
    start: snapshot
    sinks:
`, r.state, r.db.Addr, r.db.ReplUser, r.db.ReplPassword, moreTables)
	for i, s := range r.sinks {
		settings := s.before
		if changed {
			settings = cmp.Or(s.after, s.before)
		}
		if strings.Contains(settings, "codec: avro") {
			settings += s.registry()
		}
		r.config += strings.ReplaceAll(fmt.Sprintf("      - { <<: { topic: '$TOPIC.{table}', mirror: false, tables: [%s] }, name: s%d-%s, %s, %s }\n",
			cmp.Or(s.tables, "$DB.a, $DB.b"), i, s.broker, s.connection(), settings), "$TOPIC", s.prefix)
	}
	var captured []string
	for _, c := range r.cases {
		if changed && c.captured != "" {
			captured = append(captured, c.captured)
		}
	}
	r.config += "    columns: [" + strings.Join(captured, ", ") + "]\n"
	r.config = strings.ReplaceAll(r.config, "$DB", r.schema)
	return process.Start(r.t, r.config)
}

// shapingPartitions is the partition count of every topic.
const shapingPartitions = 2

func (s *shapingSink) connection() string {
	if s.broker == "pulsar" {
		b := testenv.Pulsar(s.t)
		return fmt.Sprintf("pulsar: { url: %q, admin_url: %q, batching: true, topics: { partitions: %d } }", b.URL, b.AdminURL, shapingPartitions)
	}
	return fmt.Sprintf("kafka: { brokers: [%s], delivery: %s, topics: { partitions: %d } }",
		quoted(testenv.Kafka(s.t).Bootstrap), strings.Replace(s.broker, "kafka", "sequenced", 1), shapingPartitions)
}

func (r *shapingRun) requestSnapshot() {
	path := filepath.Join(r.t.TempDir(), "config.yaml")
	if err := os.WriteFile(path, []byte(r.config), 0o600); err != nil {
		r.t.Fatal(err)
	}
	out := process.Command(r.t, "snapshot", "start", "--tables", "*.*,"+r.schema+".outbox", "-c", path).ExpectResult(0).Stdout
	r.lateSnapshot = strings.Fields(out)[1]
}

const replayComplete = "replay with previous settings complete"

// awaitReplays waits until every sink runs under the current settings.
func (r *shapingRun) awaitReplays(p *process.Child) {
	p.Await("the end of the replays", patience, func(report *admin.Report) bool {
		log := p.Log()
		if strings.Contains(log, "sink failed to start") {
			r.t.Fatal("a replay failed")
		}
		return strings.Count(log, "replaying with previous settings") == strings.Count(log, replayComplete) &&
			!slices.ContainsFunc(report.Destinations[0].Sinks, func(s admin.Sink) bool { return s.State != "running" })
	})
}

func (r *shapingRun) awaitSnapshots(p *process.Child) {
	p.Await("the end of the snapshots", patience, func(report *admin.Report) bool {
		s := report.Destinations[0].Snapshot
		return s != nil && len(s.Queue) == 0 && s.Finished != ""
	})
	r.settle(p)
}

// consume returns the messages of topic $TOPIC.suffix, partition by partition.
func (s *shapingSink) consume(t *testing.T, suffix string) (all []workload.Message) {
	topic, collect := s.prefix+"."+suffix, func(m workload.Message) { all = append(all, m) }
	if s.broker == "pulsar" {
		consume.Pulsar(t, testenv.Pulsar(t).URL, "persistent://public/default/"+topic, collect)
	} else {
		consume.Kafka(t, testenv.Kafka(t).Bootstrap, topic, s.broker == "transactional", collect)
	}
	return all
}

// read returns the messages of some topics in sequence order. It fails the test
// for a duplicate, or for a partition that is out of order.
func (s *shapingSink) read(t *testing.T, suffixes ...string) (all []workload.Message) {
	seen := map[string]bool{}
	for _, suffix := range suffixes {
		last := map[int32]workload.Message{}
		for _, m := range s.consume(t, suffix) {
			id := fmt.Sprint(m.Headers["gtid"], m.Headers["snapshot"], " ", m.Headers["row"], " ", m.Headers["sub"])
			if seen[id] || bySequence(last[m.Partition], m) >= 0 {
				t.Errorf("%s/%d: duplicate or out of order: %v", m.Topic, m.Partition, m.Headers)
			}
			seen[id], last[m.Partition], all = true, m, append(all, m)
		}
	}
	slices.SortFunc(all, bySequence)
	return all
}

func bySequence(a, b workload.Message) int {
	compare := func(header string) int {
		x, y := a.Headers[header], b.Headers[header]
		return cmp.Or(cmp.Compare(len(x), len(y)), cmp.Compare(x, y))
	}
	return cmp.Or(compare("seq"), compare("sub"))
}

// late reports whether m cannot have been published before the settings changed.
func (r *shapingRun) late(m workload.Message) bool {
	return strings.HasPrefix(m.Headers["snapshot"], r.lateSnapshot+"/") || bytes.Contains(m.Value, []byte(phaseLate)) || bytes.Contains(m.Value, []byte(phaseFinal))
}

// operations returns the streamed changes of an ID in each of a, b and c.
func (r *shapingRun) operations(id int) (ops []string) {
	if r.phases[id] == phaseExisting {
		return nil
	}
	if ops = []string{"insert"}; id%2 == 1 {
		ops = append(ops, "update")
	}
	if id%5 == 0 {
		ops = append(ops, "delete")
	}
	return ops
}
