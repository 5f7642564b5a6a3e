package kafka

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/defaults"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// configRemoteWrite turns on Redpanda's tiered storage, whose compaction covers only local segments.
const configRemoteWrite = "redpanda.remote.write"

// hasFixedLags reports whether the brokers are those of MSK Serverless, where no topic can get a compaction lag.
// Only their names show that without a change of a topic.
func (o *Options) hasFixedLags() bool {
	return slices.ContainsFunc(o.Brokers, func(address string) bool { return strings.Contains(address, ".kafka-serverless.") })
}

func fixedLags() (problem, fix string) {
	return "MSK Serverless cannot set " + configMaxLag, "use a provisioned cluster, or set erase_within: 0"
}

func (o *Options) erasureLag() int64 { return defaults.KafkaErasureLag(o.EraseWithin) }

// withErasureLag returns the settings for a new topic plus a maximum lag, or nil if it needs none.
// inherited has the brokers' lags. Kafka forbids a maximum below the minimum, which has priority.
func (ta *topicAdmin) withErasureLag(configs, inherited map[string]string) map[string]string {
	minLag := number(configs, configMinLag, number(inherited, configMinLag, 0))
	lag := max(ta.o.erasureLag(), minLag)
	if ta.o.EraseWithin == 0 || configs[configMaxLag] != "" || number(inherited, configMaxLag, math.MaxInt64) <= lag {
		return nil
	}
	configs = maps.Clone(configs)
	configs[configMaxLag] = strconv.FormatInt(lag, 10)
	return configs
}

// InspectErasure implements sink.Broker.
func (s *Sink) InspectErasure(ctx context.Context, topics []string) (map[string]sink.Erasure, error) {
	described, err := s.topicAdmin.describeAll(ctx, topics, []string{configCleanup, configMinLag, configMaxLag, configRemoteWrite})
	if err != nil {
		return nil, err
	}
	all := map[string]sink.Erasure{}
	for topic, d := range described {
		switch {
		case d.err == nil:
			all[topic] = s.topicAdmin.erasureOf(topic, d.configs)
		case hasCode(d.err, wire.CodeUnknownTopic):
			all[topic] = s.topicAdmin.plannedErasure(topic)
		case withheld(d.err):
			all[topic] = sink.Erasure{
				Problem:    "the sink may not read the topic's settings",
				Fix:        s.commands.grant(topic, "DescribeConfigs"),
				RollsAfter: milliseconds(max(s.o.erasureLag(), s.topicAdmin.wantedLag(topic, nil))),
			}
		default:
			return nil, d.err
		}
	}
	return all, nil
}

// erasureOf judges the settings of an existing topic.
func (ta *topicAdmin) erasureOf(topic string, configs map[string]string) (e sink.Erasure) {
	if !compacts(configs) {
		return ta.plannedErasure(topic) // it will get those settings
	}
	wanted := ta.o.erasureLag()
	minLag := number(configs, configMinLag, 0)
	maxLag := number(configs, configMaxLag, math.MaxInt64)
	if maxLag <= max(ta.o.EraseWithin.Milliseconds(), minLag) { // late is better than never
		e.RollsAfter = milliseconds(maxLag)
	}
	switch configured := number(ta.configured(topic).Configs, configMaxLag, 0); {
	case configs[configRemoteWrite] == "true":
		e.Problem = "Redpanda does not compact the segments that are only in tiered storage"
		e.Fix = "move to a topic with " + configRemoteWrite + "=false in kafka.topics.configs, or set erase_within: 0"
	case ta.o.hasFixedLags() && maxLag > wanted:
		e.Problem, e.Fix = fixedLags()
	case minLag > wanted:
		e.Problem, e.Fix = longLag(configMinLag, minLag)
	case configs[configMaxLag] == "":
		e.Problem = "the broker does not support " + configMaxLag
		e.Fix = "upgrade the broker, or set erase_within: 0"
	case maxLag > wanted && configured > wanted:
		e.Problem, e.Fix = longLag(configMaxLag, configured)
	}
	return e
}

// plannedErasure judges the settings with which the sink would create a topic.
func (ta *topicAdmin) plannedErasure(topic string) (e sink.Erasure) {
	configs := ta.configs(topic)
	if !compacts(configs) {
		return e
	}
	if ta.o.hasFixedLags() {
		e.Problem, e.Fix = fixedLags()
	} else if lag := ta.wantedLag(topic, configs); lag > ta.o.erasureLag() {
		e.Problem, e.Fix = longLag(configMinLag, lag)
	} else if lag := number(configs, configMaxLag, 0); lag > ta.o.erasureLag() {
		e.Problem, e.Fix = longLag(configMaxLag, lag)
	}
	return e
}

func longLag(setting string, lag int64) (problem, fix string) {
	problem = fmt.Sprintf("%s is %d, which is more than a third of that time", setting, lag)
	return problem, fmt.Sprintf("set erase_within: %v, or a lower %s in kafka.topics.configs", 3*min(milliseconds(lag), math.MaxInt64/3), setting)
}

func milliseconds(n int64) time.Duration {
	return time.Duration(min(n, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
}
