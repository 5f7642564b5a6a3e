package check

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/finding"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/sink"
)

// maxCheckedTopics limits the topics that a check inspects at the broker.
const maxCheckedTopics = 100

// sinkCheck checks one sink. Its tables are those of the destination, without held-back tables and omitted copies.
type sinkCheck struct {
	destinationCheck
	sink *config.Sink

	// run sets these for the steps that follow.
	previewer  *encode.Previewer
	hiddenKeys map[tablename.Ref]bool
	publisher  *factory.Publisher
	out        sink.Sink   // of publisher
	broker     sink.Broker // out, or nil for a file
	fillInputs
}

// run returns the closed publisher, or nil if none could be built.
func (c *sinkCheck) run(ctx context.Context) *factory.Publisher {
	name, s := c.Config.Name, c.sink
	c.section = fmt.Sprintf("destination %s: sink %s (%s)", name, s.Name, s.Kind())
	c.step(ctx, "held-back tables", c.removeHeldBack)
	c.lasting(c.omittedCopies)
	var saved *bridge.State
	c.step(ctx, "the sink's state", func(ctx context.Context) { saved, _ = c.SinkState(ctx, s) }) // the check of the saved state reports an error
	if len(c.tables) > 0 && !c.stateUnknown {
		c.step(ctx, "changed defaults", c.changedDefaults)
		s = c.sink
	}
	rule := c.keyRule(saved)
	var counts map[string]int32 // of existing topics; nil if unknown
	previewer, err := factory.NewPreviewer(c.cfg, c.Config, s, rule, func(topic string) int32 {
		if counts == nil {
			return 0
		}
		return cmp.Or(counts[topic], newTopicPartitions(s, topic))
	})
	if c.failed(err) {
		return nil
	}
	c.previewer = previewer
	if saved != nil {
		previewer.EarlierFilters = saved.EarlierFilters
		previewer.FilterColumns = saved.FilterColumns
	}
	// The rules are checked last, with partition counts if the broker provides them.
	defer func() {
		var placed []placedTable
		c.step(ctx, "the rules", func(ctx context.Context) { placed = c.rules(ctx) })
		c.step(ctx, "the schemas", func(ctx context.Context) { c.schemas(ctx, placed) })
	}()
	if factory.HasColumnRules(c.Config) {
		c.step(ctx, "hidden keys", c.findHiddenKeys)
	}
	var topics []string
	c.lasting(func() { topics = c.routes(ctx, rule) })
	allTopics := topics
	if len(topics) > maxCheckedTopics {
		c.infof("checking the first %d of %d topics", maxCheckedTopics, len(topics))
		topics = topics[:maxCheckedTopics]
	}
	if len(c.tables) > 0 {
		c.step(ctx, "new rules", func(ctx context.Context) { c.unmatchedRules(ctx, s) })
		c.step(ctx, "the table patterns", c.sinkTables)
		c.step(ctx, "the row image", c.rowImage)
		c.step(ctx, "rows that can stop the sink", func(ctx context.Context) { c.safeguards(ctx, saved) })
		isNew := state.LastRecipe(saved) == nil && !c.stateUnknown
		c.step(ctx, "the source's time zone", func(ctx context.Context) { c.timeZone(ctx, isNew) })
		if isNew {
			c.step(ctx, "columns that other sinks hide", c.addedSink)
		}
		c.step(ctx, "generated columns", c.generatedColumns)
	}
	c.step(ctx, "snapshots of outboxes", c.outboxSnapshot)
	c.addedProtection()
	c.explainFilters()
	c.commitMark()
	defer factory.OutputCleanup(s)()
	env := c.sinkEnv(name)
	p, err := factory.NewPublisher(c.cfg, c.Config, s, c.server.Client(state.SinkID(name, s.Name)), c.source, env)
	if factory.OutputInUse(err) {
		c.infof("the file is open in a running binlogmq")
		return nil
	}
	if c.failed(err) {
		return nil
	}
	c.publisher = p
	c.out = p.Sink
	c.broker, _ = p.Sink.(sink.Broker)
	c.lasting(func() {
		uses := c.declareTopics()
		c.step(ctx, "topic names", func(ctx context.Context) {
			reported := c.topicCollisions(ctx, allTopics)
			topics = lists.Without(topics, reported...)
		})
		c.step(ctx, "all topics", func(ctx context.Context) { c.checkBroker(ctx, c.out, topics) })
		if len(s.Partitioning) > 0 && len(topics) < maxCheckedTopics && !c.sectionFailed() {
			c.step(ctx, "partition counts", func(ctx context.Context) { counts = c.partitionCounts(ctx, topics) })
		}
		c.step(ctx, "compaction", func(ctx context.Context) { c.compaction(ctx, uses) })
		c.step(ctx, "what auto_repair covers", c.repairCoverage)
		c.step(ctx, "the settings of the mirror's topics", c.mirrorSettings)
		c.step(ctx, "erasure", c.erasure)
		c.step(ctx, "cascades", c.cascades)
		c.step(ctx, "tables that share keys", c.sharedKeys)
		c.step(ctx, "the sink's identity", c.identity)
		c.step(ctx, setupSubject, func(ctx context.Context) { c.surveyPulsar(ctx, allTopics) })
	})
	c.step(ctx, "whether keys move", func(ctx context.Context) {
		c.saved, _ = c.latestSinkState(ctx) // the check of the saved state reports an error
		c.changesCluster = c.otherCluster(ctx)
		c.unusedPartitions(ctx)
		c.planFill(ctx)
		c.moved = c.movedKeys(ctx)
	})
	c.step(ctx, "whether the topics are in use", c.usedTopics)
	c.step(ctx, "missing rows", c.estimateFill)
	c.step(ctx, "that the sink closes", func(ctx context.Context) {
		if err := c.out.Close(ctx); err != nil {
			c.add(finding.FromError(SeverityWarning, "", errcode.Flatten(err)))
		}
	})
	return p
}

func (c *checker) checkBroker(ctx context.Context, out sink.Sink, topics []string) {
	found := out.Check(ctx, topics...)
	if len(found) == 0 {
		c.infof("reachable, no problems found")
	}
	c.add(found...)
}

// sinkTables warns about patterns that match nothing.
// The source check reports query errors.
func (c *sinkCheck) sinkTables(ctx context.Context) {
	written := tablefilter.AsWritten(c.sink.Tables)
	if len(written)+len(c.sink.KeyColumns) == 0 {
		return
	}
	lists := [][]string{written}
	for _, k := range c.sink.KeyColumns {
		lists = append(lists, []string{k.Table})
	}
	unmatched, _ := c.source.Unmet(ctx, lists...)
	views := c.source.MatchingViews(ctx, unmatched)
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
