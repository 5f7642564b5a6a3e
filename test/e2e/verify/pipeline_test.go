//go:build integration || bench

package verify

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const patience = 10 * time.Minute

// pipeline is a running binlogmq with a database of its own. $DB in statements
// and settings stands for that database.
type pipeline struct {
	t     *testing.T
	mysql *testenv.Server
	db    string
	meta  string
	file  string // the configuration for commands
	child *process.Child

	destination string                // further keys of the destination, one line
	addresses   string                // of the source, if it has several
	copies      map[string]*tableCopy // by topic

	writing sync.Mutex // held to pause the background writer
}

func newPipeline(t *testing.T, server *testenv.Server, statements ...string) *pipeline {
	p := &pipeline{t: t, mysql: server, db: server.Database(), copies: map[string]*tableCopy{}, file: filepath.Join(t.TempDir(), "config.yaml"),
		meta: fmt.Sprintf("file: {directory: %q}", t.TempDir())}
	p.exec(statements...)
	return p
}

func (p *pipeline) expand(text string) string { return strings.ReplaceAll(text, "$DB", p.db) }

// exec runs statements in one new session.
func (p *pipeline) exec(statements ...string) {
	p.t.Helper()
	conn := p.mysql.Connect(p.db)
	defer conn.Close()
	for _, s := range statements {
		if _, err := conn.Execute(p.expand(s)); err != nil {
			p.t.Fatalf("%s: %v", s, err)
		}
	}
}

func (p *pipeline) unlogged(statements ...string) {
	p.t.Helper()
	p.exec(append([]string{"SET sql_log_bin=0"}, statements...)...)
}

// kafka returns a sink with the topics $DB.NAME.TABLE.
func (p *pipeline) kafka(name, delivery, settings string) string {
	return fmt.Sprintf(`{name: %[1]s, topic: "$DB.%[1]s.{table}", kafka: {brokers: %[2]q, delivery: %[3]s, topics: {partitions: 2}}, %[4]s}`,
		name, testenv.Kafka(p.t).Bootstrap[0], delivery, settings)
}

func (p *pipeline) pulsar(name, options, settings string) string {
	broker := testenv.Pulsar(p.t)
	return fmt.Sprintf(`{name: %[1]s, topic: "persistent://public/default/$DB.%[1]s.{table}", pulsar: {url: %[2]q, admin_url: %[3]q, %[4]s}, %[5]s}`,
		name, broker.URL, broker.AdminURL, options, settings)
}

// configure writes the configuration for commands and returns it. A sink that does not name its kind is a change log.
func (p *pipeline) configure(start string, sinks ...string) string {
	sinks = slices.Clone(sinks)
	for i, sink := range sinks {
		if start == "snapshot" && !strings.Contains(sink, "mirror:") {
			sinks[i] = "{" + changeLog + ", " + strings.TrimPrefix(sink, "{")
		}
	}
	text := p.expand(fmt.Sprintf(`deployment: $DB
meta: {save_interval: 20ms, %s}
destinations:
  - name: $DB
    source: {address: [%s], heartbeat: 1s, user: %q, password: %q}
    tables: ["$DB.*"]
    start: %s
    sinks: [%s]
    %s
`, p.meta, cmp.Or(p.addresses, strconv.Quote(p.mysql.Addr)), p.mysql.ReplUser, p.mysql.ReplPassword, start, strings.Join(sinks, ", "), p.destination))
	if err := os.WriteFile(p.file, []byte(text), 0o600); err != nil {
		p.t.Fatal(err)
	}
	return text
}

// start runs binlogmq until every sink has published all there is.
func (p *pipeline) start(start string, sinks ...string) {
	p.t.Helper()
	p.startBinary(process.Binary(p.t), start, sinks...)
}

func (p *pipeline) startBinary(binary, start string, sinks ...string) {
	p.t.Helper()
	p.child = process.StartWith(p.t, p.configure(start, sinks...), process.Options{Binary: binary})
	p.child.Await("the snapshot", patience, func(r *admin.Report) bool {
		s := r.Destinations[0].Snapshot
		return r.Destinations[0].Connected && (start != "snapshot" || s != nil && s.Finished != "" && len(s.Queue) == 0)
	})
	p.catchUp(len(sinks))
}

// catchUp waits until that many sinks have published all there is.
func (p *pipeline) catchUp(sinks int) {
	p.t.Helper()
	// Under constant writes, the sinks may never all be caught up at once.
	p.writing.Lock()
	defer p.writing.Unlock()
	p.mysql.Database() // a transaction that every sink must acknowledge
	file, offset := p.mysql.LogEnd()
	p.child.Await("the sinks", patience, func(r *admin.Report) bool {
		running := r.Destinations[0].Sinks
		for _, s := range running {
			if s.State == "stopped" && s.Error != "" {
				p.t.Fatal(s.Error)
			}
		}
		return len(running) == sinks && !slices.ContainsFunc(running, func(s admin.Sink) bool { return s.Ordinal == 0 })
	})
	p.child.AwaitAcknowledged(file, offset, patience)
}

type outcome struct {
	stdout, stderr string
	state          *os.ProcessState
}

// run runs the verify command and checks its exit code.
func (p *pipeline) run(code int, input, flags string) outcome {
	p.t.Helper()
	return p.command(code, input, "verify --wait 3m --admin "+p.child.Admin()+" "+flags)
}

// control runs a command on the running process, and returns its output.
func (p *pipeline) control(line string) string {
	p.t.Helper()
	return p.command(0, "", line+" --admin "+p.child.Admin()).stdout
}

func (p *pipeline) command(code int, input, line string) outcome {
	p.t.Helper()
	cmd := process.Command(p.t, append(strings.Fields(p.expand(line)), "-c", p.file)...)
	cmd.Stdin = strings.NewReader(input)
	r := cmd.ExpectResult(code)
	return outcome{r.Stdout, r.Stderr, cmd.ProcessState}
}

// says runs the command and checks its output.
func (p *pipeline) says(code int, input, flags string, parts ...string) {
	p.t.Helper()
	o := p.run(code, input, flags)
	for _, part := range parts {
		if !strings.Contains(o.stdout+o.stderr, p.expand(part)) {
			p.t.Errorf("verify %s does not say %q:\n%s\n%s", flags, part, o.stdout, o.stderr)
		}
	}
}

// findings has the expected "reason=count" list of each "table" or "sink/table".
// Other tables must be equal and not empty.
type findings map[string]string

func (p *pipeline) expect(code int, flags string, want findings) {
	p.t.Helper()
	var report struct {
		OK     bool
		Tables []struct {
			verify.Result
			Error string
		}
	}
	o := p.run(code, "", "--json "+flags)
	if err := json.Unmarshal([]byte(o.stdout), &report); err != nil || report.OK != (code == 0) {
		p.t.Fatalf("verify %s: %v\n%s\n%s", flags, err, o.stdout, o.stderr)
	}
	var seen []string
	for _, r := range report.Tables {
		table := strings.TrimPrefix(r.Table, p.db+".")
		seen = append(seen, table, r.Sink+"/"+table)
		expected, ok := want[r.Sink+"/"+table]
		if !ok {
			expected = want[table]
		}
		var got []string
		for _, f := range r.Findings {
			got = append(got, fmt.Sprintf("%s=%d", f.Reason, f.Count))
		}
		if strings.Join(got, " ") != expected || r.Error != "" || r.Rows == 0 || r.Rows != r.Equal+r.Missing+r.Stale+r.Unknown {
			p.t.Errorf("verify %s: want %q, got %+v", flags, expected, r)
		}
	}
	for name := range want {
		if !slices.Contains(seen, name) {
			p.t.Errorf("verify %s: no result for %s", flags, name)
		}
	}
}

// numbers is a derived table with the column n, from 1 to count.
func numbers(count int) string {
	var b strings.Builder
	for n := 2; n <= count; n++ {
		fmt.Fprintf(&b, " UNION ALL SELECT %d", n)
	}
	return "(SELECT 1 n" + b.String() + ") numbers"
}

// fill inserts rows with the IDs from 1, and the value 1 in one column.
func (p *pipeline) fill(table, column string, rows int) {
	p.unlogged(fmt.Sprintf("INSERT INTO %s (id, %s) VALUES (1, 1)", table, column))
	for have := 1; have < rows; {
		n := min(have, rows-have, 1<<16)
		p.unlogged(fmt.Sprintf("INSERT INTO %[1]s (id, %[2]s) SELECT id+%[3]d, 1 FROM %[1]s WHERE id <= %[4]d", table, column, have, n))
		have += n
	}
}
