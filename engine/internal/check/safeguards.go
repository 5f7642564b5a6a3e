package check

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// rowStop is a safeguard that stops a sink only at certain rows, which a check does not read.
type rowStop struct {
	safeguard codec.Safeguards
	rows, fix string

	// suspects returns the columns that could cause the stop, or the table. table is its full name.
	suspects func(table string, l *encode.MessageLayout) []string
}

var rowStops = []rowStop{
	{
		codec.WholeRows, "a partial row, from a session whose binlog_row_image is not FULL",
		"keep FULL in all sessions; or, if consumers merge partial rows, add to the sink: `allow_partial_rows: true`",
		func(table string, _ *encode.MessageLayout) []string { return []string{table} },
	},
	{
		codec.UnsignedNumbers, "a BIGINT UNSIGNED from 2^63",
		"if such values can occur, add to the sink's debezium section: `bigint.unsigned.handling.mode: long` to let them turn negative, or precise, which changes the schemas",
		unsignedColumns,
	},
	{
		codec.KeyDates, "a key with a zero or invalid date, or a time that its field cannot hold",
		"if such keys can occur, set codec: flat; or, to let their rows share a key, add to the sink's debezium section: `event.converting.failure.handling.mode: warn`",
		temporalKeyColumns,
	},
}

func unsignedColumns(table string, l *encode.MessageLayout) (names []string) {
	columns := slices.Clone(l.KeyColumns)
	for i := range l.Value.Columns {
		columns = append(columns, &l.Value.Columns[i])
	}
	for _, column := range columns {
		name := table + "." + column.Name
		if column.Class == event.ClassUint && column.Type == event.TypeLongLong {
			names = lists.AppendNew(names, name)
		}
	}
	return names
}

func temporalKeyColumns(table string, l *encode.MessageLayout) (names []string) {
	for _, column := range l.KeyColumns {
		switch column.Class {
		case event.ClassDate, event.ClassDatetime, event.ClassTimestamp, event.ClassTime:
			names = append(names, table+"."+column.Name)
		}
	}
	return names
}

// safeguards warns of the row stops that a sink has so far run without, as before an upgrade or
// an edit, because its source may write such rows routinely.
// saved is nil for a new sink. A reload skips this.
func (c *sinkCheck) safeguards(ctx context.Context, saved *bridge.State) {
	s := c.sink
	if saved == nil || c.update != nil {
		return
	}
	added := factory.Safeguards(s) &^ saved.Safeguards.All
	stops := slices.DeleteFunc(slices.Clone(rowStops), func(r rowStop) bool { return !added.Has(r.safeguard) })
	if len(stops) == 0 {
		return
	}
	previewer, err := factory.NewPreviewer(c.cfg, c.Config, withoutFilters(s), bridge.KeyRule(s.KeyRule).For(saved), nil)
	if c.failed(err) {
		return
	}
	suspects := make([][]string, len(stops))
	published := c.selectTables(s.Tables, []ruleScope{{matches: factory.MatchTables(s.Tables)}})
	c.eachDefinition(ctx, published, func(t tablename.Ref, e *event.Event, err error) {
		if err != nil {
			return // capturedColumns has reported it
		}
		layout, err := previewer.MessageLayout(ctx, e.Table)
		if err != nil {
			return // the check of the rules reports it
		}
		for i, stop := range stops {
			suspects[i] = append(suspects[i], stop.suspects(t.String(), &layout)...)
		}
	})
	for i, stop := range stops {
		if len(suspects[i]) > 0 {
			message := fmt.Sprintf("from its next start, the sink stops at %s; that is possible in: %s", stop.rows, strings.Join(suspects[i], ", "))
			c.warn(message, stop.fix)
		}
	}
}
