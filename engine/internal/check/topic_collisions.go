package check

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// kafkaName is a topic's name as a Kafka cluster compares it.
type kafkaName struct{ brokers, folded string }

// sinkTopic is a topic that a sink needs.
type sinkTopic struct {
	sink   string // DESTINATION/SINK
	name   string
	tables []TableRoute // none for a topic such as that of heartbeats
}

// topicCollisions reports the topics that Kafka treats as one, within a sink and among the sinks so far.
// The broker cannot, while neither exists. It returns the topics that it has reported.
func (c *sinkCheck) topicCollisions(ctx context.Context, topics []string) (reported []string) {
	if c.sink.Kafka == nil {
		return nil
	}
	if c.kafkaTopics == nil {
		c.kafkaTopics = map[kafkaName]sinkTopic{}
	}
	tables := map[string][]TableRoute{}
	for _, route := range c.listedRoutes() {
		tables[route.Topic] = append(tables[route.Topic], route)
	}
	brokers := strings.Join(slices.Sorted(slices.Values(c.sink.Kafka.Brokers)), ",")
	for _, name := range topics {
		key := kafkaName{brokers, encode.FoldKafkaTopic(name)}
		topic := sinkTopic{c.Config.Name + "/" + c.sink.Name, name, tables[name]}
		kept, taken := c.kafkaTopics[key]
		if !taken {
			c.kafkaTopics[key] = topic
			continue
		}
		if kept.name == name {
			continue
		}
		switch counts := c.partitionCounts(ctx, []string{name}); {
		case counts == nil: // either may have consumers, so no route is safe to advise
			topic.tables = nil
		case counts[name] > 0:
			kept, topic = topic, kept
			c.kafkaTopics[key] = kept
		}
		c.reportCollision(topic, kept)
		reported = append(reported, topic.name)
	}
	return reported
}

// reportCollision advises another name for a topic, so that kept can stay.
func (c *checker) reportCollision(topic, kept sinkTopic) {
	problem := fmt.Sprintf("topic %s of sink %s collides with %s, because Kafka treats . and _ as equal", topic.name, topic.sink, kept.name)
	f := Finding{Severity: SeverityError, Code: string(errcode.KafkaTopicName), Message: problem}
	if len(topic.tables) == 0 {
		f.Fix = "choose another name for the one that does not exist yet"
		c.add(f)
	}
	for _, t := range topic.tables {
		f.Fix = encode.CollisionFix(t.TableName(), topic.name)
		c.add(f)
	}
}
