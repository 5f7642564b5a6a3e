package config

import (
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/internal/syntax/topicname"
)

// Heartbeat makes a sink publish its progress at regular intervals.
type Heartbeat struct {
	Interval Duration `yaml:"interval"`
	Topic    string   `yaml:"topic"`
}

// Transactions makes a sink publish the boundaries and sizes of source transactions.
type Transactions struct {
	Topic string `yaml:"topic"`
	Empty bool   `yaml:"empty"`
}

// setMetadataDefaults completes Heartbeat and Transactions. It needs s.Topic.
func (s *Sink) setMetadataDefaults() {
	complete := func(topic *string, name string) {
		if def(topic, name); s.Pulsar != nil && !strings.Contains(*topic, "/") {
			*topic = s.Topic[:strings.LastIndexByte(s.Topic, '/')+1] + *topic
		}
	}
	if h := s.Heartbeat; h != nil {
		def(&h.Interval, Duration(10*time.Second))
		complete(&h.Topic, "__debezium-heartbeat."+s.Debezium.Prefix)
	}
	if t := s.Transactions; t != nil {
		complete(&t.Topic, s.Debezium.Prefix+".transaction")
	}
}

// checkMetadata checks Heartbeat and Transactions. earlier are the
// destination's sinks before s.
func (r *report) checkMetadata(key string, s *Sink, earlier []Sink) {
	taken := []string{s.Topic, s.DDLTopic, s.DeadLetter}
	for _, other := range earlier {
		if s.sharesBroker(&other) && other.Heartbeat != nil {
			taken = append(taken, other.Heartbeat.Topic)
		}
		if s.sharesBroker(&other) && other.Transactions != nil {
			taken = append(taken, other.Transactions.Topic)
		}
	}
	checkTopic := func(key, topic string) {
		r.checkTemplate(key, topic, topicname.OfNone)
		r.require(!slices.Contains(taken, topic), key, "%s is already used by this or another sink; fix: choose a topic of its own", show(topic))
		taken = append(taken, topic)
	}
	if h := s.Heartbeat; h != nil {
		r.require(h.Interval.Value() >= 100*time.Millisecond, key+".heartbeat.interval", "must be at least 100ms; remove the section to disable heartbeats")
		checkTopic(key+".heartbeat.topic", h.Topic)
	}
	if t := s.Transactions; t != nil {
		checkTopic(key+".transactions.topic", t.Topic)
	}
}

func (s *Sink) sharesBroker(other *Sink) bool {
	return s.Kafka != nil && other.Kafka != nil && slices.Equal(s.Kafka.Brokers, other.Kafka.Brokers) ||
		s.Pulsar != nil && other.Pulsar != nil && s.Pulsar.URL == other.Pulsar.URL
}
