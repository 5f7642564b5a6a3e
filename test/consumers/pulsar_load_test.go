//go:build integration

package consumers

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// waitAtGate makes the recipe's programs wait after each row until the file $GATE exists.
var waitAtGate = strings.NewReplacer(
	"import json\n", "import json, os, time\n",
	"print(key, rows.get(key), flush=True)", `while not os.path.exists(os.environ["GATE"]): time.sleep(0.05)`,
	`System.out.println(message.getKey() + " " + rows.get(message.getKey()));`,
	`while (!new java.io.File(System.getenv("GATE")).exists()) java.util.concurrent.locks.LockSupport.parkNanos(50_000_000);`,
)

var shortTimeout = strings.NewReplacer("60_000", "5_000", "get(60,", "get(5,")

func TestPulsarCompactionDuringTheLoad(t *testing.T) {
	testenv.FullOnly(t)
	const deleteLastRows = "DELETE FROM orders WHERE id % 3 = 0 OR id > 80000;"
	pulsar := newPulsar(t)

	t.Run("with later rows", func(t *testing.T) {
		m := startLargeMirror(t, pulsar)
		for _, c := range compactDuringLoad(m, pulsar, deleteLastRows+"UPDATE orders SET status = 'paid' WHERE id % 7 = 0") {
			requireEqual(m, late, c)
		}
	})
	t.Run("without later rows, the programs time out and start again", func(t *testing.T) {
		m := startLargeMirror(t, pulsar)
		original := m.recipe.text
		m.recipe.text = shortTimeout.Replace(original)
		for _, c := range compactDuringLoad(m, pulsar, deleteLastRows) {
			process.Retry(t, patience, func() error {
				if _, stopped := c.read(); stopped == nil {
					return errors.New("the program still runs")
				}
				return nil
			})
		}
		m.recipe.text = original
		for _, c := range startLateClients(m, pulsar) {
			requireEqual(m, late, c)
		}
	})
}

// startLargeMirror gives each partition's compacted view more orders than the 1,000 that a client fetches ahead.
func startLargeMirror(t *testing.T, pulsar pulsarBroker) *mirror {
	m := startMirror(t, readRecipe(t, guide, "My program, from Pulsar"), pulsar)
	m.recipe.text = waitAtGate.Replace(m.recipe.text)
	m.exec("INSERT INTO orders (id, total) SELECT 1000 * a.id + b.id, b.id FROM orders a, orders b WHERE a.id BETWEEN 10 AND 109 ORDER BY 1")
	m.settle()
	pulsar.compact(m)
	pulsar.age(m)
	return m
}

func startLateClients(m *mirror, pulsar pulsarBroker) []consumer {
	return []consumer{pulsarInPython(m, pulsar)(late), pulsarInJava(m, pulsar)(late)}
}

// compactDuringLoad starts the programs, and compacts changes between their first and second row.
func compactDuringLoad(m *mirror, pulsar pulsarBroker, changes string) []consumer {
	gate := filepath.Join(m.t.TempDir(), "gate")
	m.t.Setenv("GATE", gate)
	consumers := startLateClients(m, pulsar)
	for _, c := range consumers {
		process.Retry(m.t, patience, func() error {
			got, err := c.read()
			must(m.t, err)
			if loaded := len(got["orders"]); loaded != 1 {
				return fmt.Errorf("the consumer %v has %d orders", c, loaded)
			}
			return nil
		})
	}
	m.exec(changes)
	m.settle()
	pulsar.compact(m)
	must(m.t, os.WriteFile(gate, nil, 0o600))
	return consumers
}
