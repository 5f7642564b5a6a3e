package check

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// routes lists the tables of a sink and returns its distinct topics, fixed names
// first.
func (c *sinkCheck) routes(ctx context.Context, rule bridge.KeyRule) []string {
	s := c.sink
	wanted := factory.MatchTables(s.Tables)
	keyOf := messageKeys(s, rule)
	fixed, perTable := map[string]bool{}, map[string]bool{}
	metadata := factory.MetadataTopics(s, c.Config.Name)
	for _, topic := range metadata {
		fixed[topic] = true
		c.sharedTopic(TableRoute{Topic: topic}, "")
	}
	for i, template := range factory.TopicTemplates(s, c.Config.Name) {
		topicOf, err := factory.TopicNames(s, template, c.Config.Name)
		if c.failed(err) {
			continue
		}
		if !strings.Contains(template, "{") {
			fixed[template] = true
		}
		for _, t := range c.tables {
			if !wanted(t.Ref) {
				continue
			}
			var to encode.Placement
			if i == 0 {
				to, err = c.previewer.Preview(ctx, &event.Event{Table: event.TableOf(t.Ref)}, nil)
			} else if to.Topic, err = topicOf(t.Schema, t.Table); err != nil {
				err = errcode.SinkTopicInvalid.Errorf("%w", err).WithFix("change the topic template, or exclude the table in the sink's tables")
			}
			if err == nil && slices.Contains(metadata, to.Topic) {
				err = errcode.SinkTopicInvalid.Errorf("%s is also the heartbeat or transaction topic", to.Topic).WithFix("change heartbeat.topic or transactions.topic")
			}
			if err != nil {
				c.tableFailed(t.Ref, err)
				continue
			}
			if to.Outbox {
				c.infof("table %s: outbox, topics %s", t.Name, to.Topic)
				continue
			}
			if !fixed[to.Topic] {
				perTable[to.Topic] = true
			}
			if i == 0 {
				key, origin := keyOf(t)
				if len(key) > 0 && c.hiddenKeys[t.Ref] {
					key = nil
					origin = "no key, because a rule hides it"
				}
				route := TableRoute{Schema: t.Schema, Name: t.Table, Key: key, Topic: to.Topic}
				c.addTable(route, origin)
				c.sharedTopic(route, to.KeyField)
			}
		}
	}
	return append(slices.Sorted(maps.Keys(fixed)), slices.Sorted(maps.Keys(perTable))...)
}

// findHiddenKeys finds the backup copies that lose their key to an inherited rule, and the tables whose key
// is computed from a hidden column. It ignores errors, which the check of the rules reports.
func (c *sinkCheck) findHiddenKeys(ctx context.Context) {
	ruled := factory.MatchTables(factory.FollowedRules(c.Config).Columns)
	var suspects []tablename.Ref
	for _, t := range c.tables {
		if len(t.Aliases) > 0 || ruled(t.Ref) {
			suspects = append(suspects, t.Ref)
		}
	}
	if len(suspects) == 0 {
		return
	}
	c.hiddenKeys = map[tablename.Ref]bool{}
	_ = c.source.Sample(ctx, suspects, 0, func(t tablename.Ref, e *event.Event, err error) error {
		if err == nil {
			layout, err := c.previewer.Layout(ctx, e.Table)
			c.hiddenKeys[t] = err == nil && len(layout.Key) == 0
		}
		return nil
	})
}

// addTable lists a table. origin says where its key comes from.
func (c *checker) addTable(t TableRoute, origin string) {
	text := fmt.Sprintf("table %s: ", t.TableName())
	switch {
	case len(t.Key) > 0:
		text += fmt.Sprintf("%s (%s)", origin, strings.Join(t.Key, ", "))
	case origin == primaryKey:
		text += "no key"
	default:
		text += origin
	}
	if t.Topic != "" {
		text += ", topic " + t.Topic
	}
	c.add(Finding{Message: text, Table: &t})
}

// listedRoutes returns the tables that routes has listed in the current section.
func (c *checker) listedRoutes() (routes []TableRoute) {
	for _, f := range c.findings {
		if f.Table != nil && f.Section == c.section {
			routes = append(routes, *f.Table)
		}
	}
	return routes
}

// firstTopics returns up to maxCheckedTopics distinct topics.
func firstTopics(routes []TableRoute) (topics []string) {
	for _, r := range routes {
		if len(topics) < maxCheckedTopics {
			topics = lists.AppendNew(topics, r.Topic)
		}
	}
	return topics
}

const primaryKey = "primary key"

// keyRule reports and returns the key rule that the sink's next run applies.
func (c *sinkCheck) keyRule(saved *bridge.State) bridge.KeyRule {
	rule := bridge.KeyRule(c.sink.KeyRule).For(saved)
	if rule == bridge.UniqueKeys {
		c.infof("key rule unique: a table without a primary key uses its first unique NOT NULL key")
	} else {
		c.add(Finding{Message: "key rule legacy: a table without a primary key uses a unique key only with binlog_row_metadata=FULL",
			Fix: "to use unique keys with any setting, set key_rule: unique; this changes the keys and partitions of those tables"})
	}
	return rule
}

// messageKeys returns a function that predicts the message key of a table.
func messageKeys(s *config.Sink, rule bridge.KeyRule) func(connector.CapturedTable) (columns []string, origin string) {
	var overrides []func(tablename.Ref) bool
	for _, k := range s.KeyColumns {
		overrides = append(overrides, factory.MatchTables([]string{k.Table}))
	}
	return func(t connector.CapturedTable) ([]string, string) {
		for i, matches := range overrides {
			if matches(t.Ref) {
				return s.KeyColumns[i].Columns, "key_columns"
			}
		}
		switch {
		case s.Key != encode.PrimaryKey:
			return nil, "key: " + s.Key
		case len(t.UniqueKey) > 0 && (rule == bridge.UniqueKeys || t.FullMetadata):
			return t.UniqueKey, "unique key"
		}
		return t.PrimaryKey, primaryKey
	}
}
