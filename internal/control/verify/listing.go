package verify

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/control/factory"
	"github.com/binlogmq/binlogmq/internal/control/state"
)

// listing is the tables that the sink publishes, with their topics.
type listing struct {
	tables   []state.ListedTable
	caseless bool
	version  int64 // see state.DriftLog.TablesVersion
}

// List asks the source for the tables that the sink publishes.
func (v *Verifier) List(ctx context.Context) ([]state.ListedTable, error) {
	if err := v.loadFormat(ctx); err != nil {
		return nil, err
	}
	l := &listing{version: v.opts.Drift.TablesVersion()}
	names, err := v.source.Tables(ctx, math.MaxInt)
	if err != nil {
		return nil, err
	}
	published := factory.MatchTables(v.sink.Tables)
	for _, name := range names {
		if l.caseless = name.Caseless; published(name) {
			l.tables = append(l.tables, state.ListedTable{SinkTable: v.sinkTable(name), Topic: v.topicOf(ctx, name), Caseless: name.Caseless})
		}
	}
	v.listing = l
	return l.tables, nil
}

// topicOf ignores a routing error, which comes up again in describe.
func (v *Verifier) topicOf(ctx context.Context, name connector.TableName) string {
	to, _ := v.format.shaped.Preview(ctx, &event.Event{Table: &event.Table{Schema: name.Schema, Name: name.Table, Caseless: name.Caseless}}, nil)
	return to.Topic
}

func (v *Verifier) sinkTable(name connector.TableName) state.SinkTable {
	return state.SinkTable{Sink: v.sink.Name, Schema: name.Schema, Table: name.Table}
}

// InFirstEpoch reports whether the sink had never changed its output settings when List ran.
func (v *Verifier) InFirstEpoch() bool {
	_, secondEpoch := v.saved.Origin()
	return v.saved.Offset < secondEpoch
}

func (v *Verifier) brokerWait() time.Duration { return max(v.opts.Wait, minBrokerWait) }

// Partitions returns the partition counts of topics: 0 for one that does not exist.
func (v *Verifier) Partitions(ctx context.Context, topics ...string) (map[string]int32, error) {
	bounded, cancel := context.WithTimeout(ctx, v.brokerWait())
	defer cancel()
	counts, err := v.broker.Recount(bounded, topics)
	if err != nil {
		return nil, topicError(ctx, err)
	}
	return counts, nil
}

// TopicSettings returns a text that changes with the settings of a table's topic that can
// prevent a repair. It is "" if the topic does not exist.
func (v *Verifier) TopicSettings(ctx context.Context, table connector.TableName) (string, error) {
	if err := v.loadFormat(ctx); err != nil {
		return "", err
	}
	topic := v.topicOf(ctx, table)
	if counts, err := v.Partitions(ctx, topic); counts[topic] == 0 {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, v.brokerWait())
	defer cancel()
	command, err := v.broker.CompactCommand(ctx, topic)
	if err != nil {
		return "", err
	}
	limit, err := v.broker.MessageLimit(ctx, topic)
	return fmt.Sprint(command == "", limit), err
}
