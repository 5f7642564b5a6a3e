package check

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/finding"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/sink"
)

// maxCheckedTopics limits the topics that a check inspects at the broker.
const maxCheckedTopics = 100

// sink checks one sink. It returns the closed publisher, or nil if none could be
// built.
func (c *checker) sink(ctx context.Context, d *state.Destination, s *config.Sink, source *connector.Connector, tables []connector.CapturedTable) *factory.Publisher {
	name := d.Config.Name
	kind, _ := factory.Kind(s)
	c.section = fmt.Sprintf("destination %s: sink %s (%s)", name, s.Name, kind)
	c.step(ctx, "held-back tables", func(ctx context.Context) { tables = c.withoutHeldBack(ctx, d, s, source, tables) })
	c.lasting(func() { c.omittedCopies(d.Config, s, tables) })
	tables = withoutCopies(d.Config, s, tables)
	var saved *bridge.State
	c.step(ctx, "the sink's state", func(ctx context.Context) { saved, _ = d.SinkState(ctx, s) }) // the check of the saved state reports an error
	if len(tables) > 0 && !c.stateUnknown {
		c.step(ctx, "changed defaults", func(ctx context.Context) { s = c.changedDefaults(ctx, d, s, source) })
	}
	rule := c.keyRule(s, saved)
	var counts map[string]int32 // of existing topics; nil if unknown
	previewer, err := factory.NewPreviewer(c.cfg, d.Config, s, rule, func(topic string) int32 {
		if counts == nil {
			return 0
		}
		return cmp.Or(counts[topic], newTopicPartitions(s, topic))
	})
	if c.failed(err) {
		return nil
	}
	if saved != nil {
		previewer.EarlierFilters = saved.EarlierFilters
		previewer.FilterColumns = saved.FilterColumns
	}
	// The rules are checked last, with partition counts if the broker provides them.
	defer func() {
		var placed []placedTable
		c.step(ctx, "the rules", func(ctx context.Context) { placed = c.rules(ctx, d.Config, s, previewer, source, tables) })
		c.step(ctx, "the schemas", func(ctx context.Context) { c.schemas(ctx, name, s, placed) })
	}()
	c.hiddenKeys = nil
	if factory.HasColumnRules(d.Config) {
		c.step(ctx, "hidden keys", func(ctx context.Context) { c.hiddenKeys = hiddenKeys(ctx, d.Config, source, previewer, tables) })
	}
	var topics []string
	c.lasting(func() { topics = c.routes(ctx, name, s, rule, previewer, tables) })
	allTopics := topics
	if len(topics) > maxCheckedTopics {
		c.infof("checking the first %d of %d topics", maxCheckedTopics, len(topics))
		topics = topics[:maxCheckedTopics]
	}
	if len(tables) > 0 {
		c.step(ctx, "new rules", func(ctx context.Context) { c.unmatchedRules(ctx, d, s, source) })
		c.step(ctx, "the table patterns", func(ctx context.Context) { c.sinkTables(ctx, d, s, source) })
		c.step(ctx, "the row image", func(ctx context.Context) { c.rowImage(ctx, s, source) })
		c.step(ctx, "rows that can stop the sink", func(ctx context.Context) { c.safeguards(ctx, d.Config, s, saved, source, tables) })
		isNew := state.LastRecipe(saved) == nil && !c.stateUnknown
		c.step(ctx, "the source's time zone", func(ctx context.Context) { c.timeZone(ctx, d.Config, s, isNew, source) })
		if isNew {
			c.step(ctx, "columns that other sinks hide", func(ctx context.Context) { c.addedSink(ctx, d, s, source) })
		}
		c.step(ctx, "generated columns", func(ctx context.Context) { c.generatedColumns(ctx, s, previewer, source, tables) })
	}
	c.step(ctx, "snapshots of outboxes", func(ctx context.Context) { c.outboxSnapshot(ctx, d, s, tables) })
	c.addedProtection(d.Config, s)
	c.explainFilters(s)
	c.commitMark(d.Config, s, tables)
	defer factory.OutputCleanup(s)()
	env := factory.SinkEnv{Deployment: c.cfg.Deployment, Destination: name, Logger: c.log}
	p, err := factory.NewPublisher(c.cfg, d.Config, s, c.server.Client(state.SinkID(name, s.Name)), source, env)
	if factory.OutputInUse(err) {
		c.infof("the file is open in a running binlogmq")
		return nil
	}
	if c.failed(err) {
		return nil
	}
	fill := fillInputs{tables: tables}
	c.lasting(func() {
		uses := c.declareTopics(name, s, p.Sink)
		c.step(ctx, "topic names", func(ctx context.Context) {
			reported := c.topicCollisions(ctx, name, s, p.Sink, allTopics)
			topics = slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return slices.Contains(reported, topic) })
		})
		c.step(ctx, "all topics", func(ctx context.Context) { c.broker(ctx, p.Sink, topics) })
		if len(s.Partitioning) > 0 && len(topics) < maxCheckedTopics && !c.sectionFailed() {
			c.step(ctx, "partition counts", func(ctx context.Context) { counts = partitionCounts(ctx, p.Sink, topics) })
		}
		c.step(ctx, "compaction", func(ctx context.Context) { c.compaction(ctx, s, p.Sink, uses) })
		c.step(ctx, "what auto_repair covers", func(ctx context.Context) { fill.expiring = c.repairCoverage(ctx, s, p.Sink) })
		c.step(ctx, "the settings of the mirror's topics", func(ctx context.Context) { c.mirrorSettings(ctx, s, p.Sink) })
		c.step(ctx, "erasure", func(ctx context.Context) { c.erasure(ctx, s, p.Sink) })
		c.step(ctx, "cascades", func(ctx context.Context) { c.cascades(ctx, s, previewer, source, tables) })
		c.step(ctx, "tables that share keys", func(ctx context.Context) { c.sharedKeys(ctx, s, previewer, source) })
		c.step(ctx, "the sink's identity", func(ctx context.Context) { c.identity(ctx, d, p) })
		c.step(ctx, setupSubject, func(ctx context.Context) { c.surveyPulsar(ctx, p.Sink, allTopics) })
	})
	c.step(ctx, "whether keys move", func(ctx context.Context) {
		saved, _ := latestSinkState(ctx, d, s) // the check of the saved state reports an error
		fill.saved, fill.otherCluster = saved, c.otherCluster(ctx, saved, p)
		c.unusedPartitions(ctx, s, saved, p.Sink)
		c.planFill(ctx, d, p, &fill)
		fill.moved = c.movedKeys(ctx, d, p, source, fill)
	})
	c.step(ctx, "whether the topics are in use", func(ctx context.Context) { c.usedTopics(ctx, d.Config, p, previewer, fill) })
	c.step(ctx, "missing rows", func(ctx context.Context) { c.estimateFill(ctx, d, s, source, p.Sink, fill) })
	c.step(ctx, "that the sink closes", func(ctx context.Context) {
		if err := p.Sink.Close(ctx); err != nil {
			c.add(finding.FromError(SeverityWarning, "", errcode.Flatten(err)))
		}
	})
	return p
}

func (c *checker) broker(ctx context.Context, out sink.Sink, topics []string) {
	found := out.Check(ctx, topics...)
	if len(found) == 0 {
		c.infof("reachable, no problems found")
	}
	c.add(found...)
}

// sinkTables warns about patterns that match nothing.
// The source check reports query errors.
func (c *checker) sinkTables(ctx context.Context, d *state.Destination, s *config.Sink, source *connector.Connector) {
	written := tablefilter.AsWritten(s.Tables)
	if len(written)+len(s.KeyColumns) == 0 {
		return
	}
	lists := [][]string{written}
	for _, k := range s.KeyColumns {
		lists = append(lists, []string{k.Table})
	}
	unmatched, _ := source.Unmet(ctx, lists...)
	views := source.MatchingViews(ctx, unmatched)
	for _, pattern := range unmatched {
		problem, fix := "matches no captured table", "correct the pattern, unless the table will be created later"
		if slices.Contains(views, pattern) {
			problem, fix = "matches a view, but no captured table", connector.ViewHint
		}
		c.warn(fmt.Sprintf("tables or key_columns: %s %s", pattern, problem), fix)
	}
}

// sharedPulsarTopics finds sinks that would compete for a topic's exclusive
// producer.
func (c *checker) sharedPulsarTopics() {
	seen := map[[2]string]string{}
	for _, d := range c.cfg.Destinations {
		for _, s := range d.Sinks {
			if s.Pulsar == nil || len(s.Routes) > 0 { // sharedTopic compares routed topics
				continue
			}
			name, topic := d.Name+"/"+s.Name, [2]string{s.Pulsar.URL, factory.TopicTemplates(&s, d.Name)[0]}
			if other, ok := seen[topic]; ok {
				c.failed(errcode.EngineTopicShared.Errorf("sinks %s and %s may publish to the same Pulsar topic, which allows one exclusive producer", other, name).
					WithFix("add {destination} or a distinct literal to one topic template"))
			}
			seen[topic] = name
		}
	}
}
