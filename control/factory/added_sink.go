package factory

import (
	"context"
	"strings"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// AddedSink is a sink that has never run, in a destination that has. It does not get the
// column rules of the others, which is easy to forget.
type AddedSink struct {
	Destination *config.Destination
	Sink        *config.Sink
	Others      []*config.Sink  // that have run
	History     *schema.History // nil if no table is held back
}

// sinkRules decides what one sink publishes.
type sinkRules struct {
	*transform.Program
	selection *Selection
}

// publishesRows is false for an outbox, whose rule names the columns that it publishes.
func (r sinkRules) publishesRows(t *event.Table) bool {
	return r.selection.Publishes(t.Ref()) && !r.IsOutbox(t)
}

// Check returns a stop if the sink would publish a column that all other sinks with that table
// hide. The stop names up to maxTables. Another error means that the source did not answer.
func (a AddedSink) Check(ctx context.Context, source Source, maxTables int) error {
	var all []sinkRules
	for _, s := range append([]*config.Sink{a.Sink}, a.Others...) {
		program, err := transform.Compile(rules(a.Destination, s))
		if err != nil {
			return nil // building that sink reports an invalid rule
		}
		all = append(all, sinkRules{program, NewSelection(a.Destination, s, a.History)})
	}
	added, others := all[0], all[1:]
	var found undecided
	err := source.Outlines(ctx, nil, func(o connector.Outline) {
		t := o.Table
		if !added.publishesRows(t) {
			return
		}
		var peers []*transform.Program
		for _, other := range others {
			if other.publishesRows(t) {
				peers = append(peers, other.Program)
			}
		}
		found.add(tablename.Ref{Name: t.TableName()}, added.Unnamed(t, peers), maxTables)
	})
	if err != nil || len(found.columns) == 0 {
		return err
	}
	return errcode.SinkColumnUndecided.Errorf("the new sink %s would publish columns that the other sinks hide: %s", a.Sink.Name, strings.Join(found.columns, ", ")).
		WithFixf("to remove them, add to its columns: %s; to publish them, add: %s", strings.Join(found.exclude, ", "), strings.Join(found.keep, ", "))
}
