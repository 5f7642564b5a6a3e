package factory

import (
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/sink"
)

// Filter returns the subscription filter of a sink.
func Filter(s *config.Sink) string { return strings.Join(s.Tables, ",") }

// TopicNames is encode.TopicNames with the naming rules of a sink.
func TopicNames(s *config.Sink, template, destination string) (topic func(schema, table string) (string, error), err error) {
	return encode.TopicNames(template, destination, namingRules(s), s.Compatibility == config.CompatibleDebezium || s.Compatibility == config.CompatibleMaxwell)
}

// sinkLogger returns nil for nil.
func sinkLogger(log *slog.Logger, d *config.Destination, s *config.Sink) *slog.Logger {
	if log == nil {
		return nil
	}
	return log.With("destination", d.Name, "sink", s.Name)
}

// BridgeOptions returns the options that connect a subscription, a codec and a
// sink.
func BridgeOptions(d *config.Destination, s *config.Sink, c bridge.Client, out sink.Sink, drain time.Duration, log *slog.Logger) (_ bridge.Options, err error) {
	fail := func(err error) (bridge.Options, error) {
		return bridge.Options{}, fmt.Errorf("pipeline %s, sink %s: %w", d.Name, s.Name, err)
	}
	o := bridge.NewOptions(d, s)
	if o.Codec, err = newCodec(s, sinkLogger(log, d, s)); err != nil {
		return fail(err)
	}
	if o.OutboxEncoder, err = outboxEncoder(o.Codec); err != nil {
		return fail(err)
	}
	if registry, err := NewRegistry(s); err != nil {
		return fail(err)
	} else if registry != nil {
		o.Registry = registry
	}
	if o.CodecID, err = identify(s); err != nil {
		return fail(err)
	}
	o.Delivery, o.Exact = delivery(s), ExactlyOnce(s)
	o.Rules = rules(d, s)
	o.Transactions = transactions(s)
	o.OldKeyTombstones = DeletesOldKeys(s)
	o.Safeguards = Safeguards(s)
	o.TextSchema, o.KeyValue = textSchema(s), s.UsesKeyValue()
	o.Names = namingRules(s)
	o.Client, o.Sink = c, out
	o.Logger = log
	o.Born, o.DrainTimeout = time.Now(), drain
	return o, nil
}
