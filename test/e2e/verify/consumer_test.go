//go:build integration || bench

package verify

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/apache/pulsar-client-go/pulsar"
	pulsarlog "github.com/apache/pulsar-client-go/pulsar/log"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// mirror has the settings of a sink whose topics a tableCopy can read.
const mirror = "codec: flat, "

// changeLog has the settings of a sink that only records its drift.
const changeLog = "mirror: false"

const shopColumns = "id INT PRIMARY KEY, parent INT, other INT, v INT NOT NULL DEFAULT 0"

// tableCopy is a consumer that keeps each key's last message. It shares no code with
// verify. Its table has shopColumns.
type tableCopy struct {
	mu      sync.Mutex
	rows    map[string]string
	reasons map[string]int // messages by their repair header

	rowOf func(key string) string // if set, keys with the same result are one row
}

func (c *tableCopy) apply(key string, value []byte, reason string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.rowOf != nil {
		key = c.rowOf(key)
	}
	var row struct{ ID, Parent, Other, V json.Number }
	if c.reasons[reason]++; len(value) == 0 {
		delete(c.rows, key)
	} else if err := json.Unmarshal(value, &row); err != nil {
		c.rows[key] = err.Error()
	} else {
		c.rows[key] = fmt.Sprintf("%s,%s,%s,%s", row.ID, row.Parent, row.Other, row.V)
	}
}

func (c *tableCopy) sorted() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Values(c.rows))
}

func (c *tableCopy) repairs(reason string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.reasons[reason]
}

// copyOf consumes a table's topic until the test ends. Only the sink "p" is on Pulsar.
func (p *pipeline) copyOf(sink, table string) *tableCopy {
	topic := p.db + "." + sink + "." + table
	if c := p.copies[topic]; c != nil {
		return c
	}
	c := &tableCopy{rows: map[string]string{}, reasons: map[string]int{}}
	p.copies[topic] = c
	p.consume(sink, topic, c)
	return c
}

func (p *pipeline) consume(sink, topic string, c *tableCopy) {
	if sink == "p" {
		p.consumePulsar(p.t.Context(), topic, c)
	} else {
		p.consumeKafka(p.t.Context(), topic, c)
	}
}

func (p *pipeline) consumeKafka(ctx context.Context, topic string, c *tableCopy) {
	client, err := kgo.NewClient(kgo.SeedBrokers(testenv.Kafka(p.t).Bootstrap...), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(client.Close)
	go func() {
		for ctx.Err() == nil {
			client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
				var reason string
				for _, h := range r.Headers {
					if strings.HasSuffix(h.Key, "repair") {
						reason = string(h.Value)
					}
				}
				c.apply(string(r.Key), r.Value, reason)
			})
		}
	}()
}

func (p *pipeline) consumePulsar(ctx context.Context, topic string, c *tableCopy) {
	client, err := pulsar.NewClient(pulsar.ClientOptions{URL: testenv.Pulsar(p.t).URL, Logger: pulsarlog.DefaultNopLogger()})
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(client.Close)
	consumer, err := client.Subscribe(pulsar.ConsumerOptions{Topic: topic, SubscriptionName: "copy", SubscriptionInitialPosition: pulsar.SubscriptionPositionEarliest})
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(consumer.Close)
	go func() {
		for m, err := consumer.Receive(ctx); err == nil; m, err = consumer.Receive(ctx) {
			c.apply(m.Key(), m.Payload(), m.Properties()["repair"])
		}
	}()
}

// sortedRows returns a table in the form of tableCopy.sorted.
func (p *pipeline) sortedRows(table string) (rows []string) {
	for _, row := range p.mysql.Query("SELECT CONCAT_WS(',', id, IFNULL(parent, ''), IFNULL(other, ''), v) FROM " + p.db + "." + table) {
		rows = append(rows, row[0])
	}
	slices.Sort(rows)
	return rows
}

// awaitCopy waits until a consumer's copy equals the table, which must not change meanwhile.
func (p *pipeline) awaitCopy(sink, table string) {
	p.t.Helper()
	want := p.sortedRows(table)
	c := p.copyOf(sink, table)
	for deadline := time.Now().Add(patience); !slices.Equal(c.sorted(), want); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			p.t.Fatalf("sink %s, table %s: the consumer has\n%.300q\nwant\n%.300q\n%s", sink, table, c.sorted(), want, p.child.Get("/api/status"))
		}
	}
}

// awaitDrift waits until a sink has exactly these drift records, each as "table cause".
func (p *pipeline) awaitDrift(sink string, want ...string) (notes admin.SinkNotes) {
	p.t.Helper()
	slices.Sort(want)
	p.child.Await(fmt.Sprintf("the drift %q of sink %s", want, sink), patience, func(r *admin.Report) bool {
		return slices.ContainsFunc(r.Destinations[0].Sinks, func(s admin.Sink) bool {
			var got []string
			notes = s.Notes()
			for _, d := range notes.Drift {
				got = append(got, strings.TrimPrefix(d.Table, p.db+".")+" "+d.Cause)
			}
			slices.Sort(got)
			return s.Name == sink && r.Healthy() && slices.Equal(got, want)
		})
	})
	return notes
}
