package operator

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/sink"
)

// filteredSample is how many rows a preview reads to find some that pass a filter.
const filteredSample = 1000

// PreviewOptions select what a preview shows.
type PreviewOptions struct {
	Tables     []string // patterns; none means all
	Limit      int      // rows per table
	Partitions int32    // assumed for every topic; 0 means unknown
}

// TablePreview holds the messages that some rows of a table would produce.
type TablePreview struct {
	Table    string
	Topic    string
	RowsRead int
	Messages []PreviewMessage

	KeySchema, ValueSchema string // empty unless they are Avro
}

// PreviewMessage is a message that was not published.
type PreviewMessage struct {
	Topic      string
	Partition  int32 // -1 if unknown
	Key, Value []byte
	Headers    []sink.Header
}

// Preview encodes existing rows as a sink would. It connects to no broker.
// A table that fails does not hide the others.
func (o *Operator) Preview(ctx context.Context, d *config.Destination, s *config.Sink, opts PreviewOptions, show func(TablePreview) error) error {
	rule := bridge.KeyRule(s.KeyRule)
	previewer, err := factory.NewPreviewer(o.Config, d, s, rule, func(string) int32 { return opts.Partitions })
	if err != nil {
		return err
	}
	previewer.EarlierFilters = o.earlierFilters(ctx, d, s)
	source, tables, err := o.publishedTables(ctx, d, s, opts.Tables)
	if err != nil {
		return err
	}
	rows := opts.Limit
	if len(s.Filters) > 0 {
		rows = max(rows, filteredSample)
	}
	var failures []error
	err = source.Sample(ctx, tables, rows, func(t tablename.Ref, e *event.Event, err error) error {
		result := TablePreview{Table: t.String()}
		if err == nil {
			err = result.encode(ctx, previewer, e, opts.Limit)
		}
		if err == nil {
			return show(result)
		}
		if stop, ok := errors.AsType[*encode.StopError](err); ok {
			stop.Destination, stop.Sink, stop.Position = d.Name, s.Name, ""
		} else {
			err = errcode.CLIFailed.Wrap(fmt.Errorf("table %s: %w", result.Table, err))
		}
		failures = append(failures, err)
		return nil
	})
	return errors.Join(append(failures, err)...)
}

// publishedTables returns a sink's tables that match the patterns in only, and a source that knows their lineage.
func (o *Operator) publishedTables(ctx context.Context, d *config.Destination, s *config.Sink, only []string) (*connector.Connector, []tablename.Ref, error) {
	history, cursor := o.savedLineage(ctx, d, s)
	source, err := factory.NewSource(d, factory.SourceState{History: history, Line: factory.DestinationLines(o.Config, d)}, o.Log)
	if err != nil {
		return nil, nil, err
	}
	tables, err := source.Tables(ctx, math.MaxInt)
	if err != nil {
		return nil, nil, err
	}
	// After the listing, so that no table is newer than its lineage.
	if err := source.TraceLineage(ctx, cursor); err != nil {
		o.Log.Warn("cannot search the unread binlog for renames", "error", err, "hint", lineageHint)
	}
	if err := factory.NewExposureSearch(o.Config, d).LogUnmatched(ctx, source, o.Log); err != nil {
		return nil, nil, err
	}
	wanted, err := tablefilter.New(only)
	if err != nil {
		return nil, nil, err
	}
	selection := factory.NewSelection(d, s, history)
	return source, slices.DeleteFunc(tables, func(t tablename.Ref) bool {
		return !wanted.MatchRef(t) || !selection.Publishes(t)
	}), nil
}

const lineageHint = "the output ignores the rules that renamed or copied tables inherit"

// savedLineage returns the loaded schema history and the position that has been
// read, if rules may need them.
func (o *Operator) savedLineage(ctx context.Context, d *config.Destination, s *config.Sink) (history *schema.History, cursor event.Position) {
	if len(d.Columns)+len(s.Columns) == 0 && !factory.HasRowRules(d) && !factory.NamesColumns(d) {
		return nil, cursor
	}
	_, err := o.inspect(ctx, func(ctx context.Context, store state.Store) (err error) {
		if cursor, err = state.CurrentPosition(ctx, store, d.Name); err != nil {
			return err
		}
		history = state.NewHistory(store, d.Name)
		history.SetRules(factory.FollowedRules(d))
		return history.Load(ctx)
	})
	if err != nil {
		o.Log.Warn("cannot read the saved state", "error", err, "hint", lineageHint)
		return nil, event.Position{}
	}
	return history, cursor
}

// earlierFilters returns the conditions whose meaning depends on the sink's saved state.
func (o *Operator) earlierFilters(ctx context.Context, d *config.Destination, s *config.Sink) (earlier transform.EarlierFilters) {
	if len(s.Filters) == 0 {
		return nil
	}
	_, err := o.inspect(ctx, func(ctx context.Context, store state.Store) error {
		saved, err := state.LoadSinkState(ctx, store, state.SinkID(d.Name, s.Name))
		if saved != nil {
			earlier = saved.EarlierFilters
		}
		return err
	})
	if err != nil {
		o.Log.Warn("cannot read the saved state", "error", err, "hint", "filters are applied as in a new sink")
	}
	return earlier
}

func copyMessage(m *sink.Message) PreviewMessage {
	headers := slices.Clone(m.Headers)
	for i := range headers {
		headers[i].Value = slices.Clone(headers[i].Value)
	}
	return PreviewMessage{m.Topic, m.Partition, slices.Clone(m.Key), slices.Clone(m.Value), headers}
}

// encode collects the messages of the first limit rows that produce any.
func (t *TablePreview) encode(ctx context.Context, previewer *encode.Previewer, e *event.Event, limit int) error {
	rows := 0
	placement, err := previewer.Preview(ctx, e, func(m *sink.Message) {
		if m.SubIndex == 0 {
			rows++
		}
		if rows <= limit {
			t.Messages = append(t.Messages, copyMessage(m))
		}
	})
	t.Topic, t.RowsRead = placement.Topic, int(e.Rows)
	t.KeySchema, t.ValueSchema = placement.Schemas.Key.Definition, placement.Schemas.Value.Definition
	return err
}
