package kafka

import (
	"cmp"
	"maps"
	"slices"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
)

// keepAllMessages rules out compaction for a topic. It reports whether that is new.
func (ta *topicAdmin) keepAllMessages(name string) bool {
	ta.mu.Lock()
	defer ta.mu.Unlock()
	known := ta.keepAll[name]
	ta.keepAll[name] = true
	return !known
}

// setKeyless reports whether the table has become keyless.
func (ta *topicAdmin) setKeyless(name, table string, keyless bool) bool {
	ta.mu.Lock()
	defer ta.mu.Unlock()
	switch i := slices.Index(ta.keyless[name], table); {
	case keyless && i < 0:
		ta.keyless[name] = append(ta.keyless[name], table)
		return true
	case !keyless && i >= 0:
		ta.keyless[name] = slices.Delete(ta.keyless[name], i, i+1)
	}
	return false
}

// needs returns the reasons against compacting a topic.
func (ta *topicAdmin) needs(name string) (keepAll bool, keylessTable string) {
	ta.mu.Lock()
	defer ta.mu.Unlock()
	if tables := ta.keyless[name]; len(tables) > 0 {
		keylessTable = tables[0]
	}
	return ta.keepAll[name], keylessTable
}

// allowsEmptyKeys reports whether an empty key may replace a missing one, which a compacted
// topic rejects. Compaction keeps only the last such message, so it must be configured.
func (ta *topicAdmin) allowsEmptyKeys(name string) bool {
	keepAll, _ := ta.needs(name)
	return !keepAll && compacts(ta.configured(name).Configs)
}

// warnIfCompacted does nothing for a nil topic.
func (ta *topicAdmin) warnIfCompacted(t *topic) {
	if t == nil || !t.compacted.Load() {
		return
	}
	if keepAll, table := ta.needs(t.name); keepAll || table != "" {
		logonce.Warn(ta.o.Logger, "kafka: compacted topic receives messages without a unique key", "topic", t.name, "code", errcode.KafkaCompactedTopic,
			"hint", "Kafka does not keep all of them; "+ta.compactionRemedy(t.name))
	}
}

func (ta *topicAdmin) compactionRemedy(name string) string {
	wantsCompaction := compacts(ta.configured(name).Configs)
	switch keepAll, table := ta.needs(name); {
	case keepAll, table == "" && !wantsCompaction:
		return "run " + ta.commands.alter(name, configCleanup+"=delete")
	case table == "":
		return "wait for the sink to send them again with an empty key"
	case !wantsCompaction:
		return "if table " + table + " gets its key back, add cleanup.policy: compact to kafka.topics.configs; otherwise run " + ta.commands.alter(name, configCleanup+"=delete")
	default:
		return "give table " + table + " a primary key; auto_repair then corrects the topic; without it, `binlogmq verify` shows what to repair"
	}
}

// configs returns the settings to create a topic with.
func (ta *topicAdmin) configs(name string) map[string]string {
	configs := map[string]string{}
	maps.Copy(configs, ta.configured(name).Configs)
	keepAll, table := ta.needs(name)
	if keepAll || table != "" {
		configs[configCleanup] = "delete" // also overrides the broker's default
	}
	if table != "" && ta.o.Mirror {
		for _, limit := range []string{"retention.ms", "retention.bytes"} {
			configs[limit] = cmp.Or(configs[limit], "-1")
		}
	}
	return configs
}
