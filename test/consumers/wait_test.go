//go:build integration

package consumers

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

const renameTotal = "ALTER TABLE orders RENAME COLUMN total TO amount, ADD currency CHAR(3) NOT NULL DEFAULT 'EUR'"

func (m *mirror) waitCommand(limit time.Duration, flags ...string) *process.Cmd {
	args := append([]string{"recipe", m.target, "-c", m.file, "--sync", "--wait", limit.String()}, flags...)
	return process.CommandOf(m.t, m.binary, args...).Within(2 * patience)
}

func (m *mirror) requireFailedWait(limit time.Duration, texts ...string) {
	m.t.Helper()
	r := m.waitCommand(limit).ExpectResult(1)
	if r.Stdout != "" {
		m.t.Errorf("a failed wait has printed:\n%s", r.Stdout)
	}
	requireTexts(m.t, r.Stderr, texts...)
}

func requireTexts(t *testing.T, output string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(output, text) {
			t.Errorf("want %q in:\n%s", text, output)
		}
	}
}

// requireNotice requires that recipe succeeds, and names exactly these tables as awaiting a repair.
func (m *mirror) requireNotice(tables string) {
	m.t.Helper()
	_, warnings := m.runRecipe("--sync")
	named := ""
	if match := regexp.MustCompile(`incomplete until then \(\d+\): (.*)`).FindStringSubmatch(warnings); match != nil {
		named = strings.ReplaceAll(match[1], m.schema+".", "")
	}
	if named != tables {
		m.t.Errorf("want a notice for %q:\n%s", tables, warnings)
	}
}

// requireMessages counts the keys whose last message has a text. It freezes the mirror, so that no repair arrives late.
func (m *mirror) requireMessages(table, text string, want int) {
	m.t.Helper()
	m.child.Signal(syscall.SIGSTOP)
	defer m.child.Signal(syscall.SIGCONT)
	keys := map[string]bool{}
	consume.Kafka(m.t, m.broker.(kafkaBroker).Bootstrap, m.schema+"."+table, false, func(message workload.Message) {
		delete(keys, string(message.Key))
		if strings.Contains(string(message.Value), text) {
			keys[string(message.Key)] = true
		}
	})
	if len(keys) != want {
		m.t.Errorf("%d keys of %s have %s, want %d", len(keys), table, text, want)
	}
}

// keepCascading takes a new row for each cascade. No comparison can prove a row that cascades
// change faster than they are repaired, so a reused row would make the result depend on the host's speed.
func (m *mirror) keepCascading() (stop func()) {
	statements := []string{
		"INSERT INTO customers (id, name) VALUES (%d, 'new')",
		"INSERT INTO orders (id, customer_id, currency) VALUES (%[1]d, %[1]d, 'USD')",
		"UPDATE customers SET id = -id WHERE id = %d",
	}
	conn := m.db.Connect(m.schema)
	ctx, cancel := context.WithCancel(m.t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for id := 1000; retry.Sleep(ctx, 200*time.Millisecond) == nil; id++ {
			for _, statement := range statements {
				_, err := conn.Execute(fmt.Sprintf(statement, id))
				if err != nil && strings.Contains(err.Error(), "Deadlock") {
					break
				}
				if err != nil {
					m.t.Error(err)
					return
				}
			}
		}
	})
	stop = func() {
		cancel()
		writer.Wait()
	}
	m.t.Cleanup(stop)
	return stop
}

func TestWait(t *testing.T) {
	t.Parallel()
	m := newTargetMirror(t, "clickhouse", "mysql", testenv.Kafka(t))
	m.exec(createTables + "; CREATE TABLE keyless SELECT 1 AS n")
	m.initialize("")
	m.requireNotice("archive, customers, orders")
	m.requireFailedWait(patience, "CLI_ADMIN_UNREACHABLE")

	t.Log("filling")
	m.start()
	m.child.AwaitReady()
	m.waitCommand(patience).ExpectResult(0)
	m.requireMessages("orders", `"total"`, 120)
	m.requireNotice("")

	t.Log("migrating while repairs are late")
	m.repairDelay = "1h"
	m.configure("")
	m.run("reload")
	m.exec(renameTotal + "; RENAME TABLE archive TO renamed; FLUSH BINARY LOGS")
	m.waitCommand(patience, "--tables", m.schema+".customers").ExpectResult(0)
	m.requireNotice("orders, renamed")
	m.requireFailedWait(5*time.Second, "CLI_COPY_INCOMPLETE", "time limit")
	m.child.Stop()
	m.requireNotice("orders, renamed")

	t.Log("repairing under constant cascades")
	m.repairDelay = "5s"
	m.configure("")
	stop := m.keepCascading()
	m.start()
	m.child.AwaitReady()
	requireTexts(t, m.waitCommand(patience).ExpectResult(0).Stdout, "`amount`")
	m.requireMessages("orders", `"currency":"EUR"`, 120)
	m.requireMessages("renamed", `"total"`, 40)
	stop()

	t.Log("adding a key, and dropping a table")
	m.exec("ALTER TABLE keyless ADD id INT AUTO_INCREMENT PRIMARY KEY; DROP TABLE orders")
	m.waitCommand(patience).ExpectResult(0)
	m.requireMessages("keyless", `"id":1`, 1)

	t.Log("meeting an approval")
	m.configure(m.expand(`filters: [{table: $DB.renamed, where: "id < 5"}]`))
	m.run("reload")
	m.requireFailedWait(patience, "CLI_COPY_INCOMPLETE", m.schema+".renamed", admin.TableNeedsApproval, "--choice delete")
	_, warnings := m.runRecipe("--sync")
	requireTexts(t, warnings, "renamed is incomplete")
}

// TestWaitInCluster asks a standby, with the default delay of repairs.
func TestWaitInCluster(t *testing.T) {
	testenv.FullOnly(t)
	owner := newTargetMirror(t, "clickhouse", "mysql", testenv.Kafka(t))
	owner.exec(createTables)
	owner.repairDelay = "30s"
	owner.initialize("")
	standby := new(*owner)
	standby.admin = process.FreeAddress(t)
	store := section{"address": owner.db.Addr, "user": owner.db.User, "password": owner.db.Password, "database": owner.db.Database(), "lease_timeout": "1m"}
	for i, node := range []*mirror{owner, standby} {
		var file section
		must(t, yaml.Unmarshal([]byte(readFile(t, node.file)), &file))
		store["node"] = fmt.Sprint("node", i)
		file["meta"] = section{"mysql": store}
		file["admin"] = section{"listen": node.admin, "advertise": node.admin, "token": "0123456789abcdef"}
		text, err := yaml.Marshal(file)
		must(t, err)
		node.file = writeFile(t, "config.yaml", string(text))
		node.start()
		node.child.AwaitReady()
		owner.settle()
	}
	owner.exec("USE " + owner.schema + ";" + renameTotal)
	standby.waitCommand(patience).ExpectResult(0)
	owner.requireMessages("orders", `"currency":"EUR"`, 120)

	t.Log("taking over during a wait")
	owner.exec("ALTER TABLE orders RENAME COLUMN currency TO unit")
	wait := standby.waitCommand(patience)
	var output strings.Builder
	wait.Stderr = &output
	must(t, wait.Start())
	standby.waitCommand(patience, "--tables", owner.schema+".customers").ExpectResult(0) // both have asked the owner by now
	owner.child.Stop()
	if err := wait.Wait(); err != nil {
		t.Fatalf("%v: %s", err, &output)
	}
	standby.requireMessages("orders", `"unit":"EUR"`, 120)
}
