package main

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/apache/pulsar-client-go/pulsar"
	plog "github.com/apache/pulsar-client-go/pulsar/log"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/binlogmq/binlogmq/test/workload"
)

const (
	kafkaPartitions  = 3
	pulsarPartitions = 2
)

// A messageKey identifies a row to the broker.
type messageKey struct{ topic, key string }

// inbox is what one consumer has received. A consumer of Kafka or Pulsar fills it; nothing in here knows of binlogmq
// but Maxwell's format and the headers.
type inbox struct {
	name string // kafka or pulsar

	mu       sync.Mutex
	steps    map[rowID][]step
	keys     map[messageKey]rowID // a tombstone has no value that names its row
	rows     map[string]int       // row changes by table: a split change of a key counts once
	messages map[string]int
	err      error
	printed  map[string]bool // the kinds of message that have a sample
	last     time.Time       // of the last sample
}

func newInbox(name string) *inbox {
	return &inbox{
		name:     name,
		steps:    map[rowID][]step{},
		keys:     map[messageKey]rowID{},
		rows:     map[string]int{},
		messages: map[string]int{},
		printed:  map[string]bool{},
	}
}

// take notes a message and prints it if it is a good sample.
func (b *inbox) take(topic string, partition int32, key, value []byte, headers map[string]string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	var op string
	var err error
	text := string(value)
	switch {
	case headers["snapshot"] != "" && headers["repair"] == "": // existing rows are not changes
		op = "snapshot"
	case len(value) == 0:
		op = tombstone.op
		text = "null (a tombstone, which lets the broker compact the key away)"
		err = b.noteTombstone(messageKey{topic, string(key)})
	default:
		op, err = b.noteChange(messageKey{topic, string(key)}, value, headers)
	}
	if err != nil && b.err == nil {
		b.err = fmt.Errorf("%s: %w", topic, err)
	}
	// Print the first message of each kind, and then one every few seconds.
	kind := topic + op + headers["sub"]
	if !b.printed[kind] || time.Since(b.last) > 4*time.Second {
		b.printed[kind] = true
		b.last = time.Now()
		if len(text) > 900 {
			text = text[:900] + "..."
		}
		if i := strings.LastIndexByte(topic, '/'); i >= 0 {
			topic = topic[i+1:]
		}
		fmt.Printf("%-6s %s/%d  key %s  %s\n       %s\n", b.name, topic, partition, key, show(headers), text)
	}
}

func show(headers map[string]string) string {
	var parts []string
	for _, name := range []string{"seq", "sub", "gtid", "snapshot", "repair", "row"} {
		if v, ok := headers[name]; ok {
			parts = append(parts, name+"="+v)
		}
	}
	return strings.Join(parts, " ")
}

// noteChange notes an insert, an update or a delete, and returns which it is.
func (b *inbox) noteChange(at messageKey, value []byte, headers map[string]string) (op string, err error) {
	c, err := workload.Parse("maxwell", value)
	if err != nil {
		return "", err
	}
	var key []string
	for _, column := range keyColumns[c.Table] {
		v := c.Data[column]
		if v == nil {
			return "", fmt.Errorf("table %q has no column %s", c.Table, column)
		}
		key = append(key, *v)
	}
	if key == nil {
		return "", fmt.Errorf("unexpected table %q", c.Table)
	}
	if c.Data["version"] == nil {
		return "", fmt.Errorf("table %q has no column version", c.Table)
	}
	var version int
	if _, err := fmt.Sscan(*c.Data["version"], &version); err != nil {
		return "", err
	}
	id := rowID{c.Table, strings.Join(key, "|")}
	b.keys[at] = id
	b.steps[id] = append(b.steps[id], step{c.Op, version})
	b.messages[c.Table]++
	if sub := headers["sub"]; sub == "" || sub == "0" {
		b.rows[c.Table]++
	}
	return c.Op, nil
}

func (b *inbox) noteTombstone(at messageKey) error {
	id, ok := b.keys[at]
	if !ok {
		return fmt.Errorf("the key %s has a tombstone, but no earlier change", at.key)
	}
	b.steps[id] = append(b.steps[id], tombstone)
	b.messages[id.table]++
	return nil
}

func (b *inbox) totalMessages() (n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, messages := range b.messages {
		n += messages
	}
	return n
}

func (b *inbox) received(table string) (rows, messages int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.rows[table], b.messages[table]
}

func (b *inbox) total() (rows int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, n := range b.rows {
		rows += n
	}
	return rows
}

// compare holds what arrived against what was committed: for each row the same steps in the same order.
func (b *inbox) compare(h *history) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	if b.err != nil {
		return b.err
	}
	for id, want := range h.steps {
		if got := b.steps[id]; fmt.Sprint(got) != fmt.Sprint(want) {
			return fmt.Errorf("%s, key %s: committed %v, received %v", id.table, id.key, want, got)
		}
	}
	for id, got := range b.steps {
		if _, ok := h.steps[id]; !ok {
			return fmt.Errorf("%s, key %s: received %v, nothing was committed", id.table, id.key, got)
		}
	}
	return nil
}

func (b *inbox) fail(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.err == nil {
		b.err = err
	}
}

func (b *inbox) failure() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.err
}

// readKafka subscribes as any consumer does and reads until ctx ends.
func readKafka(ctx context.Context, brokers string, b *inbox) (wait func(), err error) {
	var topics []string
	for _, table := range tables {
		topics = append(topics, "shop."+table)
	}
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(brokers))
	if err != nil {
		return nil, err
	}
	defer admin.Close()
	// The consumer starts before binlogmq, so it creates the topics as a mirror would.
	settings := map[string]*string{
		"cleanup.policy":        new("compact"),
		"min.compaction.lag.ms": new("86400000"),
		"max.compaction.lag.ms": new("201600000"), // a third of the default erase_within
	}
	created, err := admin.CreateTopics(ctx, kafkaPartitions, 1, settings, topics...)
	if err == nil {
		err = created.Error()
	}
	if err != nil {
		return nil, fmt.Errorf("creating Kafka topics: %w", err)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers), kgo.ConsumeTopics(topics...), kgo.ConsumerGroup("demo"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		return nil, err
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer client.Close()
		for ctx.Err() == nil {
			fetches := client.PollFetches(ctx)
			if err := fetches.Err(); err != nil && ctx.Err() == nil {
				b.fail(fmt.Errorf("kafka: %w", err))
				return
			}
			fetches.EachRecord(func(r *kgo.Record) {
				headers := map[string]string{}
				for _, h := range r.Headers {
					headers[h.Key] = string(h.Value)
				}
				b.take(r.Topic, r.Partition, r.Key, r.Value, headers)
			})
		}
	}()
	return func() { <-done }, nil
}

// readPulsar subscribes as a normal consumer and reads until ctx ends. It
// subscribes before the first message, because by default Pulsar retains
// nothing for later subscribers.
func readPulsar(ctx context.Context, url, admin string, b *inbox) (wait func(), err error) {
	var topics []string
	for _, table := range tables {
		topic := "shop." + table
		request, err := http.NewRequestWithContext(ctx, http.MethodPut, admin+"/admin/v2/persistent/public/default/"+topic+"/partitions",
			strings.NewReader(fmt.Sprint(pulsarPartitions)))
		if err != nil {
			return nil, err
		}
		request.Header.Set("Content-Type", "application/json")
		answer, err := http.DefaultClient.Do(request)
		if err != nil {
			return nil, fmt.Errorf("creating a Pulsar topic: %w", err)
		}
		answer.Body.Close()
		if answer.StatusCode >= 300 {
			return nil, fmt.Errorf("creating Pulsar topic %s: %s", topic, answer.Status)
		}
		topics = append(topics, "persistent://public/default/"+topic)
	}
	client, err := pulsar.NewClient(pulsar.ClientOptions{URL: url, Logger: plog.NewLoggerWithSlog(slog.New(slog.DiscardHandler))})
	if err != nil {
		return nil, err
	}
	consumer, err := client.Subscribe(pulsar.ConsumerOptions{Topics: topics, SubscriptionName: "demo",
		SubscriptionInitialPosition: pulsar.SubscriptionPositionEarliest})
	if err != nil {
		client.Close()
		return nil, fmt.Errorf("subscribing to Pulsar: %w", err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer client.Close()
		defer consumer.Close()
		for {
			m, err := consumer.Receive(ctx)
			if err != nil {
				if ctx.Err() == nil {
					b.fail(fmt.Errorf("pulsar: %w", err))
				}
				return
			}
			topic, partition := m.Topic(), int32(0)
			if i := strings.LastIndex(topic, "-partition-"); i >= 0 {
				_, _ = fmt.Sscan(topic[i+len("-partition-"):], &partition) // only shown
				topic = topic[:i]
			}
			b.take(topic, partition, []byte(m.Key()), m.Payload(), m.Properties())
			if err := consumer.Ack(m); err != nil && ctx.Err() == nil {
				b.fail(fmt.Errorf("pulsar: acknowledging: %w", err))
				return
			}
		}
	}()
	return func() { <-done }, nil
}
