package verify

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/control/factory"
	"github.com/binlogmq/binlogmq/internal/control/mirror/drift"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
)

// listing is the tables that the sink publishes, with their topics.
type listing struct {
	tables   []drift.ListedTable
	caseless bool
	version  int64 // see state.DriftLog.TablesVersion
}

// List asks the source for the tables that the sink publishes.
func (v *Verifier) List(ctx context.Context) ([]drift.ListedTable, error) {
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
			l.tables = append(l.tables, drift.ListedTable{SinkTable: v.sinkTable(name), Topic: v.topicOf(ctx, name), Caseless: name.Caseless})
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

// TableName returns a table's name as the connector has it.
func TableName(t drift.ListedTable) connector.TableName {
	return connector.TableName{Schema: t.Schema, Table: t.Table, Caseless: t.Caseless}
}

func (v *Verifier) sinkTable(name connector.TableName) drift.SinkTable {
	return drift.SinkTable{Sink: v.sink.Name, Schema: name.Schema, Table: name.Table}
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

// InspectTopics returns the state of topics.
func (v *Verifier) InspectTopics(ctx context.Context, topics []string) (map[string]ownership.TopicState, error) {
	bounded, cancel := context.WithTimeout(ctx, v.brokerWait())
	defer cancel()
	states, err := ownership.InspectTopics(bounded, v.broker.Ownership(), topics)
	if err != nil {
		return nil, topicError(ctx, err)
	}
	return states, nil
}

// Unreadable returns the results of the selected tables that the source hides from the account.
func (v *Verifier) Unreadable(ctx context.Context) (results []*Result, err error) {
	denied, err := v.opts.Drift.FindDenied(ctx, v.source, v.destination, v.sink, nil)
	for hidden, denial := range denied {
		if name, omitted := v.omitted(hidden); omitted && !denial.Parent && v.opts.Drift.Of(hidden, "").Dropped.IsZero() {
			results = append(results, &Result{name: name, Destination: v.destination.Name, Sink: v.sink.Name, Table: hidden.Name(),
				Err: errcode.SourcePrivilegeMissing.Errorf("%s; fix: %s", denial.Problem, denial.Fix)})
		}
	}
	slices.SortFunc(results, func(a, b *Result) int { return strings.Compare(a.Table, b.Table) })
	return results, err
}

// Dropped returns the names of the selected tables that no longer exist, whose topics may still have keys.
func (v *Verifier) Dropped() (tables []string) {
	for _, r := range v.opts.Drift.Records(v.sink.Name) {
		if _, omitted := v.omitted(r.SinkTable); omitted && r.Cause == event.DriftDrop {
			tables = append(tables, r.Name())
		}
	}
	return tables
}

// omitted reports whether a table is selected, but was not compared.
func (v *Verifier) omitted(of drift.SinkTable) (connector.TableName, bool) {
	name := TableName(drift.ListedTable{SinkTable: of, Caseless: v.listing.caseless})
	return name, v.selected(name) && !slices.ContainsFunc(v.tables, func(t *table) bool { return t.name == name })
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
