package kafka

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/segmentio/kafka-go/protocol/createtopics"
	"github.com/segmentio/kafka-go/protocol/metadata"
)

const (
	configMinLag = "min.compaction.lag.ms"
	configMaxLag = "max.compaction.lag.ms"

	// mirrorLag is how long a mirror's topic keeps a delete message, in milliseconds.
	// Its tombstone stays for a day by default, but Flink and ClickHouse skip tombstones,
	// and compaction removes the delete as soon as the lag allows.
	mirrorLag = int64(24 * time.Hour / time.Millisecond)

	lagUnsupported = "the broker does not support " + configMinLag // it omits the setting, as Redpanda does before 25.2
	shortLagFix    = "keep such consumers caught up, or use a format whose deletes are tombstones"
	shortLagRisk   = "compaction can remove a delete before a consumer that skips tombstones has read it"
)

// number returns a numeric setting, or fallback if it is missing or malformed.
func number(configs map[string]string, key string, fallback int64) int64 {
	if n, err := strconv.ParseInt(configs[key], 10, 64); err == nil {
		return n
	}
	return fallback
}

// wantedLag returns the minimum compaction lag for a mirror's topic with these settings.
// Kafka forbids one above the maximum lag.
func (ta *topicAdmin) wantedLag(topic string, configs map[string]string) int64 {
	return number(ta.configured(topic).Configs, configMinLag, min(mirrorLag, number(configs, configMaxLag, mirrorLag)))
}

// lagCandidates returns the settings to try for a data topic, the preferred ones first.
// A mirror prefers compaction lags, which some hosted services forbid. capped
// reports that the maximum lag is less than mirrorLag.
func (ta *topicAdmin) lagCandidates(ctx context.Context, meta *metadata.Response, t createtopics.RequestTopic) (candidates []map[string]string, capped bool) {
	configs := ta.configs(t.Name)
	candidates = []map[string]string{configs}
	if !ta.o.Mirror || !compacts(configs) {
		return candidates, false
	}
	effective := ta.defaultLags(ctx, meta, t)
	effective[configMaxLag] = cmp.Or(configs[configMaxLag], effective[configMaxLag])
	if configs[configMinLag] == "" {
		lag := ta.wantedLag(t.Name, effective)
		capped = lag < mirrorLag
		if number(effective, configMinLag, 0) < lag {
			preferred := maps.Clone(configs)
			preferred[configMinLag] = strconv.FormatInt(lag, 10)
			candidates = slices.Insert(candidates, 0, preferred)
		}
	}
	if preferred := ta.withErasureLag(candidates[0], effective); preferred != nil {
		candidates = slices.Insert(candidates, 0, preferred)
	}
	return candidates, capped
}

// defaultLags returns the brokers' default compaction lags, as far as the sink may see
// them. The marker topic inherits them. A dry run of t's creation is the second
// choice, because a dedicated controller does not know the brokers' static settings.
func (ta *topicAdmin) defaultLags(ctx context.Context, meta *metadata.Response, t createtopics.RequestTopic) map[string]string {
	if defaults, err := ta.describe(ctx, markerTopic, configMinLag, configMaxLag); err == nil {
		return defaults
	}
	if r, err := ta.askController(ctx, meta, t, true); err == nil { // the actual request reports errors
		return plannedConfigs(r)
	}
	return map[string]string{}
}

// compactionLag warns if an existing topic of a mirror cannot delay its compaction.
func (c *checker) compactionLag(name string, configs map[string]string) {
	ta := c.topicAdmin
	unsupported := configs[configMinLag] == "" && ta.wantedLag(name, configs) > 0
	if unsupported && ta.mirrors(name) && compacts(configs) {
		c.warn("topic "+name, lagUnsupported+": "+shortLagRisk, shortLagFix)
	}
}
