package check

import (
	"context"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/factory"
	"github.com/binlogmq/binlogmq/sink"
)

// compactionChecker is a sink whose broker can compact topics.
type compactionChecker interface {
	CheckCompaction(ctx context.Context, contents map[string]string) []sink.Finding
}

// compaction reports topics where compaction would reject or discard messages.
// It uses the tables that routes has listed in the current section.
func (c *checker) compaction(ctx context.Context, destination string, s *config.Sink, out factory.Sink) {
	broker, ok := out.(compactionChecker)
	if !ok {
		return
	}
	_, names := factory.Kind(s)
	contents := map[string]string{}
	keep := func(template string, t *TableRoute, what string) {
		if template == "" || len(contents) >= maxCheckedTopics {
			return
		}
		// routes reports invalid templates and names.
		if topicOf, err := bridge.Topics(template, destination, names); err == nil {
			if topic, err := topicOf(t.Schema, t.Name); err == nil {
				contents[topic] = what
			}
		}
	}
	keep(s.DDLTopic, &TableRoute{}, "DDL statements")
	if s.Transactions != nil {
		keep(s.Transactions.Topic, &TableRoute{}, "transaction metadata")
	}
	for _, f := range c.findings {
		t := f.Table
		if t == nil || f.Section != c.section {
			continue
		}
		keep(s.DeadLetter, t, "dead letters")
		if len(t.Key) == 0 {
			keep(t.Topic, t, "rows of table "+t.Schema+"."+t.Name+", which have no unique message key")
		} else if s.Oversize == "split" {
			keep(t.Topic, t, "parts of large messages (oversize: split)")
		}
	}
	for _, f := range broker.CheckCompaction(ctx, contents) {
		c.add(Finding{Severity: severity(f.Severity), Message: f.What, Location: f.Where, Fix: f.Remedy})
	}
}
