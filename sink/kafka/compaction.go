package kafka

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

func compacts(configs map[string]string) bool {
	return strings.Contains(configs[configCleanup], "compact")
}

// KeepAllMessages declares that compaction would reject or destroy messages of
// a topic, because they have no key or share one. The sink creates the topic
// with cleanup.policy=delete, and warns if it exists and is compacted. Call it
// before Partitions, from any goroutine.
func (s *Sink) KeepAllMessages(topic string) {
	if s.topicAdmin.keepAllMessages(topic) {
		s.topicAdmin.warnIfCompacted(s.topics.cached(topic))
	}
}

// SetKeyless declares whether a table of a topic currently lacks a key. While one does,
// the sink creates the topic without compaction. Call it like KeepAllMessages.
func (s *Sink) SetKeyless(topic, table string, keyless bool) {
	if s.topicAdmin.setKeyless(topic, table, keyless) {
		s.topicAdmin.warnIfCompacted(s.topics.cached(topic))
	}
}

// reportUnkept calls Env.OnUnkept once for each topic. Caller holds mu, which is released meanwhile.
func (ses *session) reportUnkept(ctx context.Context, t *topicLanes) error {
	report := ses.s.o.OnUnkept
	if report == nil || t.reportedUnkept {
		return nil
	}
	ses.mu.Unlock()
	err := report(ctx, t.t.name, "the topic is compacted")
	ses.mu.Lock()
	t.reportedUnkept = err == nil
	return err
}

// CheckCompaction reports conflicts between compaction and topics that must
// keep all messages. contents maps each such topic to a description of those
// messages, for example "DDL statements". It changes nothing.
func (s *Sink) CheckCompaction(ctx context.Context, contents map[string]string) []sink.Finding {
	c := &checker{Sink: s, ctx: ctx}
	for _, name := range slices.Sorted(maps.Keys(contents)) {
		configs, err := s.describeOnce(ctx, name, configCleanup)
		var code *wire.Error
		switch {
		case err != nil && !errors.As(err, &code):
			return c.result() // Check reports unreachable brokers
		case compacts(configs):
			c.fail(errcode.KafkaCompactedTopic, "topic "+name, "the topic is compacted, so Kafka will reject or discard "+contents[name],
				s.commands.alter(name, configCleanup+"=delete"))
		case err != nil && *s.o.Topics.Create && compacts(s.topicAdmin.configured(name).Configs):
			c.warn("topic "+name,
				"a compacted topic would reject or discard "+contents[name]+", so binlogmq creates this one with cleanup.policy=delete, despite kafka.topics.configs",
				"make sure that retention.ms is long enough for its consumers")
		}
	}
	return c.result()
}

// CompactedTopics returns those of the topics that are compacted, or that the sink
// would create so.
func (s *Sink) CompactedTopics(ctx context.Context, topics []string) (compacted []string) {
	for _, name := range topics {
		configs, err := s.describeOnce(ctx, name, configCleanup)
		code, answered := errors.AsType[*wire.Error](err)
		if err != nil && !answered {
			break
		}
		missing := answered && code.Code == wire.CodeUnknownTopic
		if missing && *s.o.Topics.Create {
			configs = s.topicAdmin.configured(name).Configs
		}
		if compacts(configs) {
			compacted = append(compacted, name)
		}
	}
	return compacted
}

// CompactCommand returns the command after which a topic keeps the last message of
// each key. It is "" if the topic does so already or does not exist, or if the broker
// withholds its settings. It makes one attempt and creates nothing.
func (s *Sink) CompactCommand(ctx context.Context, topic string) (command string, err error) {
	configs, err := s.topicAdmin.describe(ctx, topic, s.topicAdmin.judgedSettings()...)
	return s.compactCommand(topic, description{configs, err})
}

// compactCommand is CompactCommand for a topic that has been described.
func (s *Sink) compactCommand(topic string, d description) (command string, err error) {
	if withheld(d.err) {
		return "", nil
	}
	if d.err != nil || !expires(d.configs) {
		return "", d.err
	}
	return s.topicAdmin.keepKeysCommand(topic, d.configs), nil
}

// KeepsKeysFor implements sink.Broker. For a topic that expires messages, its offsets are better evidence.
func (s *Sink) KeepsKeysFor(ctx context.Context, topic string) (time.Duration, error) {
	configs, err := s.topicAdmin.describe(ctx, topic, configCleanup, configRetention, configRetentionBytes)
	switch {
	case withheld(err):
		return 0, nil
	case err != nil || expires(configs):
		return 0, err
	}
	return sink.Forever, nil
}

// withheld reports whether the broker will not show a topic's settings on a retry either.
func withheld(err error) bool {
	code, answered := errors.AsType[*wire.Error](err)
	return answered && (code.Code == wire.CodeUnknownTopic || !wire.Retriable(code.Code))
}

// expires reports whether retention is known to remove messages.
func expires(configs map[string]string) bool {
	limited := func(name string) bool { return configs[name] != "" && !strings.HasPrefix(configs[name], "-") }
	return strings.Contains(configs[configCleanup], "delete") && (limited("retention.ms") || limited("retention.bytes"))
}

// internalTopicConfigs returns the settings to try for the cursor and marker topics.
// Small segments let compaction keep them short, but hosted services forbid them.
func internalTopicConfigs(user map[string]string) []map[string]string {
	required := map[string]string{configCleanup: "compact"}
	if v, ok := user[configMinISR]; ok {
		required[configMinISR] = v
	}
	tuned := map[string]string{"segment.bytes": "16777216", "segment.ms": "3600000", "min.cleanable.dirty.ratio": "0.1"}
	maps.Copy(tuned, required)
	return []map[string]string{tuned, required}
}
