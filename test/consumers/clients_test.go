//go:build integration

package consumers

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

// These are the lists of test/compat, so that both suites share one installation.
var (
	kafkaPython  = []string{"confluent-kafka[avro]==2.16.2", "fastavro==1.16.0"}
	pulsarPython = []string{"pulsar-client[avro]==3.13.0", "fastavro==1.16.0"}
	pulsarJava   = []string{"org.apache.pulsar:pulsar-client:4.2.4"}
)

func TestKafkaClient(t *testing.T) {
	t.Parallel()
	kafka := kafkaBroker{KafkaCluster: testenv.Kafka(t), readsTombstones: true}
	m := startMirror(t, readRecipe(t, guide, "My program, from Kafka"), kafka)
	m.play(requireEqual, func(timing) consumer {
		return startPython(m, kafkaPython, "127.0.0.1:9092", kafka.Bootstrap[0])
	})
}

func TestPulsarClients(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	pulsar := newPulsar(t)
	m := startMirror(t, readRecipe(t, guide, "My program, from Pulsar"), pulsar)
	m.play(requireEqual, pulsarInPython(m, pulsar), pulsarInJava(m, pulsar))
}

func TestPulsarKeyShared(t *testing.T) {
	testenv.FullOnly(t)
	pulsar, r := newPulsar(t), readRecipe(t, guide, "My program, from Pulsar")
	_, follow, found := strings.Cut(r.code("python"), "reader.close()\n")
	if !found {
		t.Fatal("the recipe does not close its reader")
	}
	r.text = strings.Replace(r.text, follow, readFile(t, "testdata/key_shared.py"), 1)
	r.brokerKeys = section{"batching": false}
	m := startMirror(t, r, pulsar)
	m.play(requireEqual, pulsarInPython(m, pulsar))
}

// A client runs a recipe's program once for each table, and reports their variables named rows.
type client struct {
	*program
	language string
}

func (c client) String() string             { return "in " + c.language }
func (c client) pause()                     { must(c.t, c.cmd.Process.Signal(syscall.SIGSTOP)) }
func (c client) resume()                    { must(c.t, c.cmd.Process.Signal(syscall.SIGCONT)) }
func (c client) read() (results, error)     { return c.ask("read") }
func (c client) queries() map[string]string { return tableQueries() }

func startPython(m *mirror, packages []string, oldNew ...string) consumer {
	var scripts []string
	for _, table := range tables {
		code := m.recipe.code("python", append(oldNew, "shop.orders", m.schema+"."+table)...)
		scripts = append(scripts, writeFile(m.t, table+".py", code))
	}
	return client{startProgram(m.t, testenv.Python(m.t, m.t.Context(), packages, "testdata/observe.py", scripts...)), "Python"}
}

func pulsarInPython(m *mirror, pulsar pulsarBroker) func(timing) consumer {
	return func(when timing) consumer {
		return startPython(m, pulsarPython, "pulsar://127.0.0.1:6650", pulsar.URL, "python-copy", "python-"+string(when))
	}
}

// pulsarInJava passes names and addresses as arguments, so that the compiled classes stay in the cache.
func pulsarInJava(m *mirror, pulsar pulsarBroker) func(timing) consumer {
	var imports, classes string
	for _, table := range tables {
		code := m.recipe.code("java", `"pulsar://127.0.0.1:6650"`, "Observe.url", `"java-copy"`, "Observe.subscription",
			`"shop.orders"`, fmt.Sprintf(`Observe.schema + ".%s"`, table))
		var class string
		imports, class, _ = strings.Cut(code, "public class Copy")
		classes += "class " + table + class
	}
	file := writeFile(m.t, "Observe.java", imports+classes+readFile(m.t, "testdata/Observe.java"))
	return func(when timing) consumer {
		args := append([]string{pulsar.URL, m.schema, "java-" + string(when)}, tables...)
		return client{startProgram(m.t, testenv.Java(m.t, m.t.Context(), pulsarJava, file, args...)), "Java"}
	}
}
