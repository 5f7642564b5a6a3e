package factory

import (
	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/codec/debezium"
	"github.com/binlogmq/binlogmq/config"
)

func outboxRules(s *config.Sink) (all []transform.OutboxRule) {
	for _, o := range s.Outbox {
		rule := transform.OutboxRule{
			Table: o.Table, ID: o.ID, Key: o.Key, Payload: o.Payload, RouteBy: o.RouteBy, RouteRegex: o.RouteRegex, Topic: o.Topic,
			KeyFormat: o.KeyFormat, ValueFormat: o.ValueFormat, ExpandJSON: o.ExpandJSON, KeepNulls: o.KeepNulls, TombstoneOnEmpty: o.TombstoneOnEmpty,
			OnUpdate: o.OnUpdate, OnBadRow: o.OnBadRow, MaxTopics: o.MaxTopics,
		}
		if s.Pulsar != nil && o.KeyFormat == "raw" {
			rule.KeyFormat = "text" // Pulsar's keys are strings
		}
		if o.ValueFormat == "json_schema" {
			rule.SchemaPrefix = s.Debezium.Prefix
		}
		for _, f := range o.Fields {
			rule.Fields = append(rule.Fields, transform.OutboxField(f))
		}
		all = append(all, rule)
	}
	return all
}

// outboxEncoder returns the sink's codec if it has Debezium's type modes.
// Otherwise they are fixed, because the output settings do not record them.
func outboxEncoder(c codec.Codec) (codec.ColumnEncoder, error) {
	if encoder, ok := c.(codec.ColumnEncoder); ok {
		return encoder, nil
	}
	return debezium.New(debezium.Options{Prefix: "outbox", Decimal: "string"})
}
