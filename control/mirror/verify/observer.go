package verify

import (
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Observer reads the metadata of a sink's tables and topics, and never a row or a message.
// It shares the connections of a Verifier.
type Observer struct{ env *environment }

// List asks the source for the tables that the sink publishes.
func (o Observer) List(ctx context.Context) ([]drift.ListedTable, error) { return o.env.list(ctx) }

// InFirstEpoch reports whether the sink had never changed its output settings when List ran.
func (o Observer) InFirstEpoch() bool {
	_, secondEpoch := o.env.saved.Origin()
	return o.env.saved.Offset < secondEpoch
}

// InspectTopics returns the state of topics.
func (o Observer) InspectTopics(ctx context.Context, topics []string) (map[string]ownership.TopicState, error) {
	bounded, cancel := silence.Limit(ctx, o.env.brokerWait())
	defer cancel()
	states, err := ownership.InspectTopics(bounded, o.env.broker.Ownership(), topics)
	if err != nil {
		return nil, topicError(ctx, err)
	}
	return states, nil
}

// TopicSettings returns a text that changes with the settings of a table's topic that can
// prevent a repair. It is "" if the topic does not exist.
func (o Observer) TopicSettings(ctx context.Context, table tablename.Ref) (string, error) {
	if err := o.env.loadFormat(ctx); err != nil {
		return "", err
	}
	topic := o.env.topicOf(ctx, table)
	if counts, err := o.env.countPartitions(ctx, topic); counts[topic] == 0 {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, o.env.brokerWait())
	defer cancel()
	command, err := o.env.broker.CompactCommand(ctx, topic)
	if err != nil {
		return "", err
	}
	limit, err := o.env.broker.MessageLimit(ctx, topic)
	return fmt.Sprint(command == "", limit), err
}
