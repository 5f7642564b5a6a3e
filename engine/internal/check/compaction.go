package check

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/listing"
)

// topicUses divides a sink's topics by whether compaction suits them.
type topicUses struct {
	keyed    []string
	contents map[string]string // what compaction would discard from each other topic
	keyless  map[string]bool   // the short names of topics whose table only lacks a key
}

// declareTopics tells the sink which topics must keep all messages, so that no check advises
// compacting them. It uses the tables that routes has listed in the current section.
func (c *sinkCheck) declareTopics() topicUses {
	s := c.sink
	if c.broker == nil {
		return topicUses{}
	}
	var keyed []string
	contents, keyless := map[string]string{}, map[string]bool{}
	keep := func(template string, t TableRoute, what string) {
		if template == "" {
			return
		}
		// routes reports invalid templates and names.
		if topicOf, err := factory.TopicNames(s, template, c.Config.Name); err == nil {
			if topic, err := topicOf(t.Schema, t.Name); err == nil {
				contents[topic] = what
			}
		}
	}
	keep(s.DDLTopic, TableRoute{}, "DDL statements")
	if s.Transactions != nil {
		keep(s.Transactions.Topic, TableRoute{}, "transaction metadata")
	}
	for _, t := range c.listedRoutes() {
		keep(s.DeadLetter, t, "dead letters")
		if len(t.Key) == 0 {
			keep(t.Topic, t, "rows of table "+t.TableName().String()+", which have no unique message key")
			keyless[path.Base(t.Topic)] = s.Key == "primary_key" && s.Oversize != "split"
		} else if s.Oversize == "split" {
			keep(t.Topic, t, "parts of large messages (oversize: split)")
		} else if len(keyed) < maxCheckedTopics {
			keyed = lists.AppendNew(keyed, t.Topic)
		}
	}
	for i, topic := range slices.Sorted(maps.Keys(contents)) {
		if i >= maxCheckedTopics {
			delete(contents, topic)
		}
		if keyless[path.Base(topic)] { // as the running sink does
			c.broker.SetKeyless(topic, topic, true)
		} else {
			c.broker.KeepAllMessages(topic)
		}
	}
	return topicUses{keyed, contents, keyless}
}

// compaction reports topics where compaction would reject or discard messages.
func (c *sinkCheck) compaction(ctx context.Context, uses topicUses) {
	if c.broker == nil {
		return
	}
	if !factory.DeletesKeys(c.sink) {
		if compacted := c.broker.CompactedTopics(ctx, uses.keyed); len(compacted) > 0 {
			c.add(Finding{Severity: SeverityWarning, Location: listNames(compacted),
				Message: "the sink sends no tombstones, so compaction keeps the last message of every deleted row", Fix: "set tombstones: true"})
		}
	}
	for _, f := range c.broker.CheckCompaction(ctx, uses.contents) {
		if uses.keyless[path.Base(strings.TrimPrefix(f.Location, "topic "))] {
			f = adviseKey(f, c.sink.Mirror && c.sink.Kafka != nil)
		}
		c.add(f)
	}
}

// adviseKey adapts a finding to a table without a key, which may be in the middle of a migration.
func adviseKey(f Finding, kafkaMirror bool) Finding {
	const addKey = "give the table a primary key"
	if kafkaMirror && f.Severity == SeverityWarning { // the check of auto_repair names the table too
		f.Brief = "topics of tables without a key are not compacted"
	}
	if kafkaMirror {
		f.Severity, f.Fix = SeverityWarning, addKey
	} else {
		f.Fix = addKey + "; or, if it stays without one: " + f.Fix
	}
	return f
}

// listNames lists the first few names.
func listNames(names []string) string { return listing.First(names, 3) }
