package factory

import (
	"context"
	"math"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/defaults"
)

// ListTopics returns a sink's topics for the source's current tables, some of them repeatedly.
// It omits those of outboxes, which rows choose, and of heartbeats, which have their own producer.
func ListTopics(ctx context.Context, cfg *config.Config, d *config.Destination, s *config.Sink, source Source) ([]string, error) {
	topics, err := listTopics(ctx, cfg, d, s, source, TopicTemplates(s, d.Name)[1:])
	if err == nil && s.Transactions != nil {
		topics = append(topics, strings.ReplaceAll(s.Transactions.Topic, "{destination}", d.Name))
	}
	return topics, err
}

// TableTopics is like ListTopics, but returns only the topics of rows, each once.
func TableTopics(ctx context.Context, cfg *config.Config, d *config.Destination, s *config.Sink, source Source) ([]string, error) {
	topics, err := listTopics(ctx, cfg, d, s, source, nil)
	slices.Sort(topics)
	return slices.Compact(topics), err
}

func listTopics(ctx context.Context, cfg *config.Config, d *config.Destination, s *config.Sink, source Source, sideTemplates []string) (topics []string, _ error) {
	tables, err := source.Tables(ctx, math.MaxInt32)
	if err != nil {
		return nil, err
	}
	previewer, err := NewPreviewer(cfg, d, s, bridge.AutoKeys, nil)
	if err != nil {
		return nil, err
	}
	var sideTopics []func(schema, table string) (string, error)
	for _, template := range sideTemplates {
		if topicOf, err := TopicNames(s, template, d.Name); err == nil {
			sideTopics = append(sideTopics, topicOf)
		}
	}
	published := MatchTables(PublishedTables(d, s))
	for _, t := range tables {
		to, err := previewer.Preview(ctx, &event.Event{Table: event.TableOf(t)}, nil)
		if err != nil || !published(t) { // the table's first change reports the error
			continue
		}
		if !to.Outbox {
			topics = append(topics, to.Topic)
		}
		for _, topicOf := range sideTopics {
			if topic, err := topicOf(t.Schema, t.Table); err == nil {
				topics = append(topics, topic)
			}
		}
	}
	return topics, nil
}

type topicLister = func(context.Context) ([]string, error)

// cacheUntilDDL reuses the result of list while the count of statements stays the same,
// because each listing logs in to the source and reads its whole catalog.
func cacheUntilDDL(statements func() int64, list topicLister) topicLister {
	if statements == nil {
		return list
	}
	var mu sync.Mutex
	var cached []string
	listedAt := int64(-1)
	return func(ctx context.Context) ([]string, error) {
		mu.Lock()
		defer mu.Unlock()
		count := statements() // read first, so that DDL during a listing causes another one
		if count == listedAt {
			return cached, nil
		}
		topics, err := list(ctx)
		if err == nil {
			cached = topics
			listedAt = count
		}
		return topics, err
	}
}

var topicPlaceholder = regexp.MustCompile(`\$\d|\{\w+\}`)

// OutboxMayUse ignores Pulsar's namespaces. Rows choose the topics, so it may also be true for one that none has chosen.
func OutboxMayUse(o config.Outbox, topic string) bool {
	if o.RouteRegex != defaults.OutboxRouteRegex { // a value that does not match is itself the topic
		return true
	}
	matches, err := path.Match(topicPlaceholder.ReplaceAllString(path.Base(o.Topic), "*"), path.Base(topic))
	return matches || err != nil
}

// mayRouteTo returns pulsar.Options.MayRouteTo.
func mayRouteTo(s *config.Sink) func(topic string) bool {
	return func(topic string) bool {
		return slices.ContainsFunc(s.Outbox, func(o config.Outbox) bool { return OutboxMayUse(o, topic) })
	}
}
