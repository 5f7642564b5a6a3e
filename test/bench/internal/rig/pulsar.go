//go:build bench

package rig

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/apache/pulsar-client-go/pulsar"
	plog "github.com/apache/pulsar-client-go/pulsar/log"

	"github.com/binlogmq/binlogmq/test/testenv"
)

// PulsarAsInit holds the settings that the file from init has for Pulsar.
const PulsarAsInit = "batching: true"

// Pulsar is a standalone broker, whose process includes its storage.
type Pulsar struct{ server *testenv.PulsarBroker }

// NewPulsar starts a broker for t.
func NewPulsar(t *testing.T) *Pulsar {
	// By default, the broker holds back a consumer's next read for 10 ms, which would hide our latency.
	return &Pulsar{testenv.NewPulsar(t, "managedLedgerNewEntriesCheckDelayInMillis=0")}
}

// URL returns the address for clients.
func (p *Pulsar) URL() string { return p.server.URL }

// Job returns a job of b that publishes to this broker, with further keys of the pulsar section.
func (p *Pulsar) Job(source Source, b Binlogmq, keys string) Job {
	b.Output = fmt.Sprintf(`topic: "persistent://public/default/$TOPIC", pulsar: {url: %q, %s}`, p.server.URL, keys)
	return Job{Program: b.Command, Source: source, Pulsar: p}
}

func (p *Pulsar) cpu(t *testing.T) float64 { return ServerCPU(t, p.server.Dir) }

func (p *Pulsar) storedBytes(t *testing.T, topics []string) (bytes int64) {
	for _, topic := range topics {
		var stats struct{ BytesInCounter int64 }
		Check(t, json.Unmarshal([]byte(p.server.Admin("GET", "persistent/public/default/"+topic+"/stats", "")), &stats))
		bytes += stats.BytesInCounter
	}
	return bytes
}

func (p *Pulsar) consume(t *testing.T, topics []string) receiver {
	client, err := pulsar.NewClient(pulsar.ClientOptions{URL: p.server.URL, Logger: plog.DefaultNopLogger()})
	Check(t, err)
	t.Cleanup(client.Close)
	consumer, err := client.Subscribe(pulsar.ConsumerOptions{Topics: topics, SubscriptionName: "bench"})
	Check(t, err)
	return func(ctx context.Context) [][]byte {
		select {
		case m := <-consumer.Chan():
			Check(t, consumer.AckCumulative(m))
			return [][]byte{m.Payload()}
		case <-ctx.Done():
			return nil
		}
	}
}
