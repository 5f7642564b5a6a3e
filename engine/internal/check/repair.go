package check

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// repairCoverage names what auto_repair cannot cover, and notes the topics that
// expire messages in c.expiring.
func (c *sinkCheck) repairCoverage(ctx context.Context) {
	s := c.sink
	if s.AutoRepair == nil {
		return
	}
	if c.broker == nil || factory.DropsDeletes(s) {
		c.warnRepair("does nothing for a file sink, or a sink that drops deletes", "remove the key")
		return
	}
	if s.Kafka != nil && !factory.ExactlyOnce(s) {
		c.warnRepair("deletes nothing, because at_least_once cannot prove which keys the sink wrote", "use delivery: sequenced")
	}
	for i, f := range s.Filters {
		compared := tablefilter.Narrow(cmp.Or(f.Table, tablefilter.All), s.Tables, state.WithoutOutboxes(s))
		if len(f.Skip) > 0 && len(compared) > 0 {
			c.warnRepair("cannot cover tables whose filters skip operations: "+cmp.Or(f.Table, "all"), fmt.Sprintf("remove skip from filters[%d]", i))
		}
	}
	hashes := slices.ContainsFunc(s.Columns, func(r config.ColumnRule) bool { return len(r.Hash) > 0 })
	if !factory.DeletesKeys(s) && (hashes || len(s.KeyColumns) > 0) {
		c.warnRepair("needs an approval to remove a hashed or custom key, because only a tombstone can do that", "set tombstones: true")
	}
	var keyless []string
	var keyed []TableRoute
	for _, t := range c.listedRoutes() {
		if len(t.Key) == 0 {
			keyless = append(keyless, t.TableName().String())
		} else {
			keyed = append(keyed, t)
		}
	}
	if len(keyless) > 0 {
		c.warnRepair("cannot cover tables without a unique message key: "+listNames(keyless),
			"their changes are still published; add a primary key if the schema is yours, exclude them in tables, or move them to a sink without auto_repair")
	}
	c.readPermission(ctx, firstTopics(keyed))
	c.expiring = c.retention(ctx, firstTopics(keyed))
}

// erasure warns about the topics of a mirror that will keep deleted rows for too long.
func (c *sinkCheck) erasure(ctx context.Context) {
	if c.broker == nil || c.sink.ErasureDeadline() == 0 || c.sectionFailed() {
		return
	}
	hasRows := factory.MatchTables(state.WithoutOutboxes(c.sink))
	keyed := slices.DeleteFunc(c.listedRoutes(), func(t TableRoute) bool {
		return len(t.Key) == 0 || !hasRows(t.TableName().WithCaseless(true))
	})
	topics, err := c.broker.InspectErasure(ctx, firstTopics(keyed))
	if err != nil {
		c.unchecked(SeverityWarning, "whether deleted rows leave the topics in time", err)
	}
	for _, late := range factory.LateErasures(c.sink, topics) {
		c.warn(late.Message, strings.Join(late.Fixes, "\n"))
	}
}

// mirrorSettings prints the commands for a mirror's existing topics. Unlike the other checks of topics, it covers all.
func (c *sinkCheck) mirrorSettings(ctx context.Context) {
	if c.broker == nil || !factory.CompactsTopics(c.sink) || c.sectionFailed() {
		return
	}
	hasRows := factory.MatchTables(state.WithoutOutboxes(c.sink))
	topics := map[string]bool{}
	for _, t := range c.listedRoutes() {
		if len(t.Key) > 0 && hasRows(t.TableName().WithCaseless(true)) {
			topics[t.Topic] = true
		}
	}
	commands, err := c.broker.MirrorCommands(ctx, slices.Sorted(maps.Keys(topics)))
	if err != nil {
		c.unchecked(SeverityWarning, "the settings of the mirror's topics", err)
	}
	if warning, ok := factory.TopicCommands(commands); ok {
		c.add(Finding{Severity: SeverityWarning, Code: string(warning.Code), Message: warning.Problem, Fix: warning.Fix})
	}
}

// readPermission warns about the topics that the sink may not read, even before they exist.
func (c *sinkCheck) readPermission(ctx context.Context, topics []string) {
	states, err := ownership.InspectTopics(ctx, factory.Ownership(c.out), topics)
	if err != nil && !c.sectionFailed() {
		c.unchecked(SeverityWarning, "whether the sink may read its topics", err)
	}
	var denied, commands []string
	for _, topic := range topics {
		if command := states[topic].GrantCommand; command != "" {
			denied, commands = append(denied, topic), append(commands, command)
		}
	}
	if len(denied) > 0 {
		c.warnRepair("can neither compare nor repair topics that the sink may not read: "+listNames(denied), strings.Join(slices.Compact(commands), "\n"))
	}
}

func (c *checker) warnRepair(what, fix string) {
	c.warn("auto_repair "+what, fix)
}

// retention warns about topics that may lose a key's last message, and returns those
// that are known to.
func (c *sinkCheck) retention(ctx context.Context, topics []string) (expiring []string) {
	compacted := c.broker.CompactedTopics(ctx, topics)
	var commands, unknown []string
	for i, topic := range topics {
		command, err := c.broker.CompactCommand(ctx, topic)
		if err != nil {
			if !c.sectionFailed() {
				c.unchecked(SeverityWarning, fmt.Sprintf("the retention of %d of %d topics", len(topics)-i, len(topics)), err)
			}
			break
		}
		silence.Progress(ctx)
		if command != "" {
			expiring, commands = append(expiring, topic), append(commands, command)
		} else if !slices.Contains(compacted, topic) {
			unknown = append(unknown, topic)
		}
	}
	if len(expiring) > 0 && !factory.CompactsTopics(c.sink) { // mirrorSettings has those commands
		c.warnRepair("does not refill topics that expire messages, so they cannot converge: "+listNames(expiring), strings.Join(slices.Compact(commands), "\n"))
	}
	if len(unknown) > 0 {
		c.warnRepair("misses the keys that retention removes from topics that are not known to be compacted: "+listNames(unknown),
			"compact the topics"+compactionSetting(c.sink)+", or keep their messages forever; see docs/guide/mirrors.md")
	}
	return expiring
}

// compactionSetting names the key that compacts new topics, unless it is set.
func compactionSetting(s *config.Sink) string {
	switch {
	case createsCompacted(s):
		return ""
	case s.Pulsar != nil:
		return " (for new ones, set pulsar.topics.compact: true)"
	}
	return " (for new ones, set cleanup.policy: compact in kafka.topics.configs)"
}
