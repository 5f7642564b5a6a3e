//go:build deploy

package deploy

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/workload"
)

// The addresses that the Compose file offers to the host.
const (
	kafkaAddress = "127.0.0.1:19092"
	pulsarURL    = "pulsar://127.0.0.1:16650"
)

type customer struct{ Name string }

// insert adds enough customers to reach every partition, one per transaction, and returns their names.
func insert(t *testing.T, prefix string) (names []string) {
	t.Helper()
	var statements strings.Builder
	for i := range 20 {
		name := fmt.Sprintf("%s-%d", prefix, i)
		fmt.Fprintf(&statements, "INSERT INTO customers (name) VALUES ('%s');", name)
		names = append(names, name)
	}
	host.run(t, `docker compose exec mysql mysql -uroot -proot shop -e "`+statements.String()+`"`)
	return names
}

// expectInKafka checks the customers in a Kafka topic.
func expectInKafka(t *testing.T, topic string, want []string) {
	t.Helper()
	expectNames(t, "Kafka", want, func(each func(workload.Message)) {
		consume.Kafka(t, []string{kafkaAddress}, topic, false, each)
	})
}

// expectInPulsar checks the customers in a Pulsar topic.
func expectInPulsar(t *testing.T, topic string, want []string) {
	t.Helper()
	expectNames(t, "Pulsar", want, func(each func(workload.Message)) {
		consume.Pulsar(t, pulsarURL, "persistent://public/default/"+topic, each)
	})
}

// expectNames waits for enough names in maxwell messages, and then requires each exactly as often as in want.
func expectNames(t *testing.T, broker string, want []string, read func(each func(workload.Message))) {
	t.Helper()
	var got []string
	eventually(t, func() error {
		got = nil
		read(func(m workload.Message) {
			var message struct{ Data customer }
			must(t, json.Unmarshal(m.Value, &message))
			if message.Data.Name != "" { // DDL and snapshot markers have no row
				got = append(got, message.Data.Name)
			}
		})
		if len(got) < len(want) {
			return fmt.Errorf("%s has only %v, want %v", broker, got, want)
		}
		return nil
	})
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Fatalf("%s has %v, want %v", broker, got, want)
	}
}
