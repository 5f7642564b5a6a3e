package check

import (
	"context"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/engine/internal/keyless"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func createsCompacted(s *config.Sink) bool {
	return s.Kafka != nil && s.Kafka.Topics.Configs["cleanup.policy"] == "compact" || s.Pulsar != nil && s.Pulsar.Topics.Compact
}

// fillInputs are the results of earlier steps that decide which tables a mirror fills.
type fillInputs struct {
	saved    *bridge.State // nil before the sink's first run
	moved    []string      // tables that get other topics, keys or partitions
	expiring []string      // topics

	changesCluster bool

	// The results of planFill.
	fillable map[tablename.Ref]bool // the mirror publishes the rows that their topics lack
	keyless  map[tablename.Ref]bool
	left     []tablename.Ref // see keyless.Fill
}

// planFill finds the tables whose existing rows a mirror can publish.
func (c *sinkCheck) planFill(ctx context.Context) {
	if !factory.Fills(c.sink) {
		return
	}
	c.fillable = map[tablename.Ref]bool{}
	c.keyless = map[tablename.Ref]bool{}
	snapshot := c.saved == nil && c.Config.StartsWithSnapshot(c.sink)
	for _, t := range c.tables {
		c.keyless[t.Ref] = !snapshot && !keyless.HasKey(t)
	}
	wanted := factory.FilledTables(c.Config, c.sink, snapshot)
	for _, r := range c.listedRoutes() {
		t := c.nameOf(r)
		comparable := len(r.Key) > 0 && !c.keyless[t] && !slices.Contains(c.expiring, r.Topic)
		c.fillable[t] = wanted(t) && (snapshot || comparable)
	}
	edit := keyless.Edit{Global: c.cfg, Destination: c.Destination, Publisher: c.publisher, Saved: c.saved}
	if c.sectionFailed() || c.stateUnknown || !edit.MayFill() {
		return
	}
	fill, err := edit.Plan(ctx, c.tables)
	if err != nil {
		c.unchecked(SeverityWarning, "whether tables without a key get a snapshot", err)
	}
	c.left = fill.Left
	for _, t := range slices.Concat(fill.Due, fill.Queued) {
		c.fillable[t] = true
	}
}

func (c *sinkCheck) nameOf(r TableRoute) tablename.Ref {
	return r.TableName().WithCaseless(c.tables[0].Caseless)
}

// estimateFill reports how many existing rows a mirror may publish, and which it cannot. It reads
// neither tables nor topics, so it also counts the rows that already have a message.
func (c *sinkCheck) estimateFill(ctx context.Context) {
	if !factory.Fills(c.sink) || len(c.tables) == 0 || c.sectionFailed() {
		return
	}
	d, routes := c.Config, c.listedRoutes()
	mirrored, missing := factory.MirroredTables(state.LastRecipe(c.saved), c.History), c.missingTopics(ctx, routes)
	slices.Sort(c.moved)
	var filled, left, withoutTopic []tablename.Ref
	for _, r := range routes {
		t := c.nameOf(r)
		_, moved := slices.BinarySearch(c.moved, r.TableName().String())
		edited := !mirrored(t) || moved || c.changesCluster || slices.Contains(c.left, t)
		switch {
		case !edited && !missing(r.Topic):
		case c.fillable[t]:
			filled = append(filled, t)
		case c.keyless[t] && edited:
			left = append(left, t)
		case c.keyless[t] && c.update != nil:
			withoutTopic = append(withoutTopic, t)
		}
	}
	c.reportFill(filled, c.source.EstimateRows(ctx, filled))
	estimates := c.source.EstimateRows(ctx, withoutTopic)
	withoutTopic = slices.DeleteFunc(withoutTopic, func(t tablename.Ref) bool { return estimates[t] == 0 })
	if patterns := state.Patterns(append(left, withoutTopic...)); len(patterns) > 0 {
		c.warn(keyless.Warning+": "+listNames(patterns),
			"if consumers lack them, run this after the change: "+state.SnapshotCommand(c.cfg.Path(), d.Name, c.sink.Name, patterns))
	}
}

func (c *checker) reportFill(tables []tablename.Ref, estimates map[tablename.Ref]int64) {
	var names []string
	var rows int64
	for _, t := range tables {
		if n, known := estimates[t]; n > 0 || !known {
			names = append(names, t.String())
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

// missingTopics matches the topics that the broker lacks. It asks about the first ones. If
// none of those exists, it assumes the same of the rest.
func (c *sinkCheck) missingTopics(ctx context.Context, routes []TableRoute) func(string) bool {
	asked := firstTopics(routes)
	counts := c.partitionCounts(ctx, asked)
	return func(topic string) bool {
		return len(counts) == 0 || counts[topic] == 0 && slices.Contains(asked, topic)
	}
}
