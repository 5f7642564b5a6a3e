package config

import (
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/syntax/topicname"
)

// Heartbeat makes a sink publish its progress at regular intervals.
type Heartbeat struct {
	// Time between heartbeats; at least 100ms.
	Interval Duration `yaml:"interval" default:"10s" effect:"tuning"`
	// May use `{destination}`.
	// Default: the Debezium prefix or pipeline name, after `__debezium-heartbeat.`.
	Topic string `yaml:"topic"`
}

// Transactions makes a sink publish the boundaries and sizes of source transactions.
type Transactions struct {
	// May use `{destination}`.
	// Default: the Debezium prefix or pipeline name, and `.transaction`.
	Topic string `yaml:"topic"`
	// Also report transactions without published rows, as Debezium does.
	Empty bool `yaml:"empty"`
}

// setMetadataDefaults completes Heartbeat and Transactions. It needs s.Topic.
func (s *Sink) setMetadataDefaults() {
	complete := func(topic *string, name string) {
		if def(topic, name); s.Pulsar != nil && !strings.Contains(*topic, "/") {
			*topic = s.Topic[:strings.LastIndexByte(s.Topic, '/')+1] + *topic
		}
	}
	if h := s.Heartbeat; h != nil {
		complete(&h.Topic, "__debezium-heartbeat."+s.Debezium.Prefix)
	}
	if t := s.Transactions; t != nil {
		complete(&t.Topic, s.Debezium.Prefix+".transaction")
	}
}

// brokerTopic identifies a topic among the sinks of a destination.
type brokerTopic struct{ broker, topic string }

// checkMetadata checks Heartbeat and Transactions, and adds their topics to
// taken, which has those of the destination's earlier sinks.
func (r *report) checkMetadata(key string, s *Sink, taken map[brokerTopic]bool) {
	broker := key // a file sink shares nothing
	if s.Kafka != nil {
		broker = strings.Join(s.Kafka.Brokers, ",")
	} else if s.Pulsar != nil {
		broker = s.Pulsar.URL
	}
	checkTopic := func(section, topic, ownTopic string) {
		key := key + "." + section + ".topic"
		r.checkTemplate(key, topic, topicname.OfNone)
		used := taken[brokerTopic{broker, topic}] || slices.Contains([]string{s.Topic, s.DDLTopic, s.DeadLetter}, topic)
		r.require(!used, key, "%s is already used by this or another sink", show(topic)).withFixf("set `%s: {topic: %q}` in this sink", section, ownTopic)
		taken[brokerTopic{broker, topic}] = true
	}
	if h := s.Heartbeat; h != nil {
		r.require(h.Interval.Value() >= 100*time.Millisecond, key+".heartbeat.interval", "must be at least 100ms; remove the section to disable heartbeats")
		checkTopic("heartbeat", h.Topic, "__debezium-heartbeat.{destination}."+s.Name)
	}
	if t := s.Transactions; t != nil {
		checkTopic("transactions", t.Topic, "{destination}."+s.Name+".transaction")
	}
}
