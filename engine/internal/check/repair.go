package check

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/factory"
)

// repairCoverage names what auto_repair cannot cover. It uses the tables that routes has
// listed in the current section.
func (c *checker) repairCoverage(ctx context.Context, s *config.Sink, out factory.Sink) {
	if s.AutoRepair == nil {
		return
	}
	warn := func(what, fix string) {
		c.add(Finding{Severity: SeverityWarning, Message: "auto_repair " + what, Fix: fix})
	}
	broker, hasTopics := out.(compactionChecker)
	if flat := factory.FlatLayout(s); !hasTopics || flat != nil && flat.DropsDeletes {
		warn("does nothing for a file sink, or a sink that drops deletes", "remove the key")
		return
	}
	if s.Kafka != nil && !factory.ExactlyOnce(s) {
		warn("deletes nothing, because at_least_once cannot prove which keys the sink wrote", "use delivery: sequenced")
	}
	if slices.ContainsFunc(s.Filters, func(f config.FilterRule) bool { return len(f.Skip) > 0 }) {
		warn("cannot cover tables whose filters skip operations", "remove skip from the filters")
	}
	var keyless, topics []string
	for _, f := range c.findings {
		switch t := f.Table; {
		case t == nil || f.Section != c.section:
		case len(t.Key) == 0:
			keyless = append(keyless, t.Schema+"."+t.Name)
		case len(topics) < maxCheckedTopics && !slices.Contains(topics, t.Topic):
			topics = append(topics, t.Topic)
		}
	}
	if len(keyless) > 0 {
		warn("cannot cover tables without a unique message key: "+listNames(keyless), "add a primary key")
	}
	compacted := broker.CompactedTopics(ctx, topics)
	if topics = slices.DeleteFunc(topics, func(topic string) bool { return slices.Contains(compacted, topic) }); len(topics) > 0 {
		warn("misses the keys that retention removes from topics that are not known to be compacted: "+listNames(topics),
			"compact the topics (pulsar.topics.compact, or cleanup.policy in kafka.topics.configs), or keep their messages forever; see docs/repair.md")
	}
}
