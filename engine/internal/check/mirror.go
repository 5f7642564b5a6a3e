package check

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/internal/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/sink"
)

// suggestMirror recognizes the keys that init --mirror wrote in 0.3.
func (c *checker) suggestMirror(d *config.Destination, s *config.Sink) {
	if !s.Mirror && d.Start == config.StartSnapshot && s.AutoRepair != nil && factory.DeletesKeys(s) && createsCompacted(s) {
		const message = "the sink is set up like a mirror, but lacks mirror: true"
		c.add(Finding{Message: message, Brief: message,
			Fix: "add mirror: true, which also fills missing rows, follows column migrations and recreates deleted topics; see docs/guide/mirrors.md"})
	}
}

func createsCompacted(s *config.Sink) bool {
	return s.Kafka != nil && s.Kafka.Topics.Configs["cleanup.policy"] == "compact" || s.Pulsar != nil && s.Pulsar.Topics.Compact
}

// omittedCopies names the tables that a mirror takes for a migration tool's.
func (c *checker) omittedCopies(s *config.Sink, tables []connector.CapturedTable) {
	omits := factory.OmittedCopies(s)
	for _, t := range tables {
		if omits(t.TableName) {
			c.add(Finding{Severity: SeverityWarning, Message: factory.OmittedCopyWarning + ": " + t.Schema + "." + t.Table, Fix: factory.OmittedCopyFix(t.TableName)})
		}
	}
}

// fillInputs are the results of earlier steps that decide which tables a mirror fills.
type fillInputs struct {
	saved    *bridge.State // nil before the sink's first run
	moved    []string      // tables that get other topics, keys or partitions
	expiring []string      // topics
	tables   []connector.CapturedTable

	otherCluster bool
}

// estimateFill reports how many existing rows a mirror may publish. It reads neither
// tables nor topics, so it also counts the rows that already have a message.
func (c *checker) estimateFill(ctx context.Context, d *config.Destination, s *config.Sink, source *connector.Connector, out sink.Sink, in fillInputs) {
	if !factory.Fills(s) || len(in.tables) == 0 || c.sectionFailed() {
		return
	}
	routes := c.listedRoutes()
	snapshot := in.saved == nil && d.StartsWithSnapshot(s)
	wanted, skipped := factory.MatchTables(d.Snapshot.Tables), skipsRows(s, snapshot)
	mirrored, missing := mirroredBefore(in.saved), missingTopics(ctx, out, routes)
	slices.Sort(in.moved)
	var filled []connector.TableName
	for _, r := range routes {
		t := connector.TableName{Schema: r.Schema, Table: r.Name, Caseless: in.tables[0].Caseless}
		_, moved := slices.BinarySearch(in.moved, r.Schema+"."+r.Name)
		fillable := snapshot || len(r.Key) > 0 && !slices.Contains(in.expiring, r.Topic)
		if wanted(t) && !skipped(t) && fillable && (!mirrored(t) || moved || in.otherCluster || missing(r.Topic)) {
			filled = append(filled, t)
		}
	}
	c.reportFill(filled, source.EstimateRows(ctx, filled))
}

func (c *checker) reportFill(tables []connector.TableName, estimates map[connector.TableName]int64) {
	var names []string
	var rows int64
	for _, t := range tables {
		if n, known := estimates[t]; n > 0 || !known {
			names = append(names, t.Schema+"."+t.Table)
			rows += n
		}
	}
	if len(names) == 0 {
		return
	}
	amount := fmt.Sprintf("up to about %d rows", rows)
	if len(estimates) < len(tables) {
		amount = "the source gave no estimate"
	}
	f := Finding{Message: fmt.Sprintf("the mirror will publish the missing rows of %s: %s", listNames(names), amount)}
	f.Brief = f.Message
	if c.update != nil {
		f.Severity = SeverityWarning // a reload prints nothing less
	}
	c.add(f)
}

// skipsRows matches the tables whose existing rows a filter keeps out. Any skipped
// operation prevents the comparison that a fill needs, but not a snapshot.
func skipsRows(s *config.Sink, snapshot bool) func(connector.TableName) bool {
	patterns := []string{"!*.*"}
	for _, f := range s.Filters {
		if slices.Contains(f.Skip, "snapshot") || !snapshot && len(f.Skip) > 0 {
			patterns = append(patterns, tablefilter.IgnoreCase(f.Table))
		}
	}
	return factory.MatchTables(patterns)
}

// mirroredBefore matches the tables that the sink's last run published as a mirror.
func mirroredBefore(saved *bridge.State) func(connector.TableName) bool {
	if recipe := lastRecipe(saved); recipe != nil {
		patterns := strings.Split(recipe.Filter, ",")
		if wasMirror := len(tablefilter.AsWritten(patterns)) < len(patterns); wasMirror {
			return factory.MatchTables(recipe.Tables, patterns)
		}
	}
	return func(connector.TableName) bool { return false }
}

// missingTopics matches the topics that the broker lacks. It asks about the first ones. If
// none of those exists, it assumes the same of the rest.
func missingTopics(ctx context.Context, out sink.Sink, routes []TableRoute) func(string) bool {
	asked := firstTopics(routes)
	counts := partitionCounts(ctx, out, asked)
	return func(topic string) bool {
		return len(counts) == 0 || counts[topic] == 0 && slices.Contains(asked, topic)
	}
}
