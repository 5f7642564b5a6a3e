package factory

import (
	"cmp"
	"strings"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka"
)

// Heartbeat returns the heartbeat options of a sink, or nil if it sends none.
func Heartbeat(s *config.Sink, source Source, env SinkEnv) *bridge.Heartbeat {
	if s.Heartbeat == nil {
		return nil
	}
	h := &bridge.Heartbeat{
		Interval: s.Heartbeat.Interval.Value(), Topic: s.Heartbeat.Topic, Name: s.Debezium.Prefix, Schemas: metadataSchemas(s),
		Connected: func() bool { return source.Status().Connected },
		Loading:   env.Loading,
	}
	producer := *s
	switch {
	case s.Kafka != nil:
		k := *s.Kafka
		k.Delivery = kafka.AtLeastOnce
		k.Topics = k.Topics.For(MetadataTopics(s, env.Destination)[0])
		k.Topics.Partitions = 1
		producer.Kafka = &k
	case s.Pulsar != nil:
		p := *s.Pulsar
		p.RequireDeduplication, p.Topics.Partitions = new(false), 1
		p.Topics.Groups = nil
		p.DisableHold = true
		producer.Pulsar = &p
	default:
		return h // a file has one writer
	}
	env.Transient = true
	h.Open = func() (sink.Sink, error) { return NewSink(&producer, env) }
	return h
}

func transactions(s *config.Sink) *encode.Transactions {
	if s.Transactions == nil {
		return nil
	}
	return &encode.Transactions{Topic: s.Transactions.Topic, Empty: s.Transactions.Empty, Schemas: metadataSchemas(s)}
}

func metadataSchemas(s *config.Sink) encode.Schemas {
	d, avro := &s.Debezium, s.Codec == "avro"
	if !s.FollowsDebezium() {
		return encode.Schemas{}
	}
	enabled := *d.Schemas && !avro
	return encode.Schemas{
		Key: d.KeyConverter == "json" && *cmp.Or(d.KeySchemas, &enabled), Value: enabled,
		AvroKey: d.KeyConverter == "avro", AvroValue: avro, StringKey: d.KeyConverter == "string",
	}
}

// MetadataTopics returns the heartbeat and transaction topics of a sink.
func MetadataTopics(s *config.Sink, destination string) (topics []string) {
	if s.Heartbeat != nil {
		topics = append(topics, strings.ReplaceAll(s.Heartbeat.Topic, "{destination}", destination))
	}
	if s.Transactions != nil {
		topics = append(topics, strings.ReplaceAll(s.Transactions.Topic, "{destination}", destination))
	}
	return topics
}
