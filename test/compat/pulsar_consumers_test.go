//go:build integration

package compat

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/lockedbuf"
)

// quickStart returns the configuration that init writes for Pulsar.
func quickStart(t *testing.T, db *testenv.Server, p *testenv.PulsarBroker, schema, format string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "config.yaml")
	out, err := process.Command(t, "init", fmt.Sprintf("mysql://%s:%s@%s/%s", db.ReplUser, db.ReplPassword, db.Addr, schema),
		"--pulsar", p.URL, "--format", format, "--snapshot", "--admin", "off", "-c", path).CombinedOutput()
	text, readErr := os.ReadFile(path)
	if err != nil || readErr != nil {
		t.Fatalf("%v, %v\n%s", err, readErr, out)
	}
	return string(text)
}

func awaitSnapshot(p *process.Child) {
	p.Await("the snapshot", patience, func(r *admin.Report) bool {
		s := r.Destinations[0].Snapshot
		return s != nil && s.Finished != ""
	})
}

func newItemTable(t *testing.T, db *testenv.Server) (schema string) {
	schema = db.Database()
	execScript(t, db, schema, "CREATE TABLE item (id INT PRIMARY KEY, name VARCHAR(40))\nINSERT INTO item VALUES (1, 'pen'), (2, 'ink')")
	return schema
}

// startTypedConsumer runs a Pulsar consumer with a JSON schema. Its result returns the first n changes.
func startTypedConsumer(t *testing.T, language string, p *testenv.PulsarBroker, topic string) (changes func(n int) []string) {
	ctx, cancel := context.WithCancel(context.Background())
	var cmd *exec.Cmd
	if language == "java" {
		cmd = testenv.Java(t, ctx, pulsarClient, "java/TypedPulsarReader.java", p.URL, topic)
	} else {
		cmd = testenv.Python(t, ctx, pulsarPython, "python/typed_pulsar.py", p.URL, topic)
	}
	var log lockedbuf.Buffer
	cmd.Stderr = &log
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	limit := time.AfterFunc(patience, cancel)
	t.Cleanup(func() {
		limit.Stop()
		cancel()
		_ = cmd.Wait()
	})
	return func(n int) (lines []string) {
		for s := bufio.NewScanner(out); len(lines) < n; {
			if !s.Scan() {
				t.Fatalf("%s ended after %q:\n%.3000s", language, lines, log.String())
			}
			if strings.HasPrefix(s.Text(), "upsert") || strings.HasPrefix(s.Text(), "delete") {
				lines = append(lines, s.Text())
			}
		}
		return lines
	}
}

// TestTypedPulsarConsumers lets each consumer subscribe before the
// topic exists, and the other one after it has messages.
func TestTypedPulsarConsumers(t *testing.T) {
	orders := [][2]string{{"", "python"}, {"", "java"}, {"python", "java"}, {"java", "python"}}
	for _, order := range testenv.ByTier(orders[:1], orders) {
		t.Run(order[0]+"-binlogmq-"+order[1], func(t *testing.T) {
			db, broker := testenv.MySQL(t, "mysql"), testenv.Pulsar(t)
			schema := newItemTable(t, db)
			topic := schema + ".item"
			var consumers []func(int) []string
			if order[0] != "" {
				consumers = append(consumers, startTypedConsumer(t, order[0], broker, topic))
				process.Eventually(t, "the subscription", patience, func() bool {
					return strings.Contains(broker.Admin("GET", "persistent/public/default", ""), topic) &&
						strings.Contains(broker.Admin("GET", "persistent/public/default/"+topic+"/subscriptions", ""), order[0])
				})
			}
			config := quickStart(t, db, broker, schema, "flat")
			p := process.Start(t, config)
			awaitSnapshot(p)
			execScript(t, db, schema, "DELETE FROM item WHERE id = 1\nALTER TABLE item ADD price DECIMAL(6,2)\nINSERT INTO item VALUES (3, 'nib', 1.5)")
			catchUpAndStop(db, p)
			want := []string{"upsert 1 pen", "upsert 2 ink", `delete {"id":1}`, "upsert 3 nib"}
			for _, changes := range append(consumers, startTypedConsumer(t, order[1], broker, topic)) {
				if got := changes(len(want)); !slices.Equal(got, want) {
					t.Errorf("got %q, want %q", got, want)
				}
			}
			if out, err := process.Command(t, "verify", "--strict", "-c", tempFile(t, "config.yaml", config)).CombinedOutput(); err != nil {
				t.Errorf("verify: %v\n%s", err, out)
			}
		})
	}
}

// TestQuickStartKeepsItsSnapshot uses Pulsar's default policies on short timers. The
// deletion of a topic without hold shows that they have applied.
func TestQuickStartKeepsItsSnapshot(t *testing.T) {
	testenv.FullOnly(t)
	db, broker := testenv.MySQL(t, "mysql"), testenv.NewPulsar(t, testenv.PulsarShortTimers()...)
	held, unheld := newItemTable(t, db), newItemTable(t, db)
	for _, schema := range []string{held, unheld} {
		config := quickStart(t, db, broker, schema, "canal-json")
		if schema == unheld {
			config = strings.Replace(config, "batching:", "hold: false\n          batching:", 1)
		}
		p := process.Start(t, config)
		awaitSnapshot(p)
		catchUpAndStop(db, p)
	}
	process.Eventually(t, "the deletion of the topic without hold", patience, func() bool {
		return !strings.Contains(broker.Admin("GET", "persistent/public/default", ""), unheld+".item")
	})
	if got := python(t, pulsarPython, "string_pulsar", broker.URL, held+".item", "2"); len(got) != 2 || !strings.Contains(string(got[0]), `"name":"pen"`) {
		t.Errorf("a late consumer got %s", got)
	}
}
