package factory

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// MaxNamedTables bounds the tables that the error of a stop names.
const MaxNamedTables = 10

// UndecidedColumns returns the stops of a sink that ran under release 0.9 or 1.0 with the earlier settings,
// and would now lose a generated column that no rule names: first for the destination's rules, then
// for its own. Each names up to maxTables. err means that the source did not answer.
func UndecidedColumns(ctx context.Context, source Source, d *config.Destination, s *config.Sink, earlier *bridge.Recipe, maxTables int) (stops []error, err error) {
	before, beforeErr := transform.Compile(earlier.Rules)
	now, nowErr := transform.Compile(rules(d, s))
	if errors.Join(beforeErr, nowErr) != nil {
		return nil, nil // building the sink reports an invalid rule
	}
	// A copy needs the columns of its original, which may be in a later database.
	if err := source.Outlines(ctx, nil, func(connector.Outline) {}); err != nil {
		return nil, err
	}
	published := MatchTables(PublishedTables(d, s), earlier.Tables, earlier.FilterPatterns())
	var ofSink, ofDestination undecided
	err = source.Outlines(ctx, nil, func(o connector.Outline) {
		t := o.Table.Ref()
		if published(t) {
			sinkColumns, destinationColumns := now.Undecided(before, o.Table)
			ofSink.add(t, sinkColumns, maxTables)
			ofDestination.add(t, destinationColumns, maxTables)
		}
	})
	if len(ofDestination.columns) > 0 {
		stops = append(stops, ofDestination.stop(s, "pipeline"))
	}
	if len(ofSink.columns) > 0 {
		stops = append(stops, ofSink.stop(s, "sink"))
	}
	return stops, err
}

// undecided collects generated columns, and the entries that decide about them.
type undecided struct{ columns, keep, exclude []string }

func (u *undecided) add(t tablename.Ref, columns []string, maxTables int) {
	if len(columns) == 0 || len(u.keep) == maxTables {
		return
	}
	var quoted []string
	for _, column := range columns {
		u.columns = append(u.columns, t.String()+"."+column)
		quoted = append(quoted, singleQuoted(column))
	}
	table, list := singleQuoted(tablefilter.Literal(t.Name)), strings.Join(quoted, ", ")
	u.keep = append(u.keep, fmt.Sprintf("{table: %s, keep: [%s]}", table, list))
	// Rows in the backlog may be older than the column.
	u.exclude = append(u.exclude, fmt.Sprintf("{table: %s, exclude: [%s], if_exists: true}", table, list))
}

// singleQuoted returns a YAML string that can be pasted from the log, which escapes double quotes.
func singleQuoted(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// stop returns the error. owner has the rules that remove the columns.
func (u *undecided) stop(s *config.Sink, owner string) error {
	return errcode.SinkGeneratedColumn.Errorf("sink %s has published columns that are computed from hidden ones: %s", s.Name, strings.Join(u.columns, ", ")).
		WithFixf("to remove them, add to the %s's columns: %s; to keep publishing them, add: %s", owner, strings.Join(u.exclude, ", "), strings.Join(u.keep, ", "))
}

// WithFrozenColumnRules returns a destination without keep in its column rules. The digests that a
// cluster has saved omit that key, so an upgraded node must omit it too.
func WithFrozenColumnRules(d *config.Destination) *config.Destination {
	plain := *d
	plain.Columns = nil
	for _, c := range d.Columns {
		c.Keep = nil
		if isFalse(c.Inherit) || len(c.Include)+len(c.Exclude) > 0 {
			plain.Columns = append(plain.Columns, c)
		}
	}
	plain.Sinks = slices.Clone(d.Sinks)
	for i, s := range d.Sinks {
		plain.Sinks[i].Columns = nil
		for _, c := range s.Columns {
			c.Keep = nil
			if isFalse(c.Inherit) || c.Changes() {
				plain.Sinks[i].Columns = append(plain.Sinks[i].Columns, c)
			}
		}
	}
	return &plain
}
