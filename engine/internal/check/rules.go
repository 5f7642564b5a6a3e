package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/finding"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/topicname"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// ruleScope is the set of tables that one rule selects.
type ruleScope struct {
	key     string
	matches func(tablename.Ref) bool
	follows bool // it concerns the tables that were renamed or copied from those that it matches
}

func (s ruleScope) selects(t connector.CapturedTable) bool {
	byAlias := s.follows && slices.ContainsFunc(t.Aliases, s.matches)
	return byAlias || s.matches(t.Ref)
}

func ruleScopes(s *config.Sink) (all []ruleScope) {
	add := func(list string, i int, pattern string) {
		all = append(all, ruleScope{fmt.Sprintf("%s[%d]", list, i), factory.MatchTables([]string{cmp.Or(pattern, "*.*")}), list == "columns"})
	}
	for i, r := range s.Columns {
		add("columns", i, tablefilter.IgnoreCase(r.Table))
	}
	for i, r := range s.Filters {
		add("filters", i, tablefilter.IgnoreCase(r.Table))
	}
	for i, r := range s.Partitioning {
		add("partitioning", i, r.Table)
	}
	for i, r := range s.Outbox {
		add("outbox", i, r.Table)
	}
	for i, r := range s.Routes {
		add("routes", i, r.Table)
		if regex, _ := topicname.Regex(r.Regex); regex != nil {
			all[len(all)-1].matches = func(t tablename.Ref) bool { return regex.MatchString(t.String()) }
		}
	}
	return all
}

// capturedColumns binds a destination's column rules to the current definitions
// of the tables they select.
func (c *destinationCheck) capturedColumns(ctx context.Context) {
	var scopes []ruleScope
	for i, r := range c.Config.Columns {
		scopes = append(scopes, ruleScope{fmt.Sprintf("columns[%d]", i), factory.MatchTables([]string{tablefilter.IgnoreCase(r.Table)}), true})
	}
	c.unusedRules(scopes, factory.DestinationLines(c.cfg, c.Config))
	c.eachDefinition(ctx, c.selectTables(nil, scopes), func(t tablename.Ref, e *event.Event, err error) {
		if c.failed(err) {
			return
		}
		var names []string
		for i := range e.Table.Columns {
			names = append(names, e.Table.Columns[i].Name)
		}
		c.infof("table %s: captured columns: %s", t.Name, strings.Join(names, ", "))
		for _, a := range e.Table.Aliases("") {
			if slices.ContainsFunc(scopes, func(s ruleScope) bool {
				return s.matches(a.TableName().WithCaseless(t.Caseless))
			}) {
				c.infof("table %s: related to %s, whose rules it inherits unless inherit is false", t.Name, a.TableName())
			}
		}
	})
}

// inheritance reports what a table's lineage means for a sink's rules.
func (c *sinkCheck) inheritance(t *event.Table) {
	if len(t.Aliases("")) == 0 && !slices.ContainsFunc(t.Columns, func(k event.Column) bool { return len(t.Aliases(k.Name)) > 0 }) {
		return
	}
	inherited, err := factory.Inheritance(c.cfg, c.Config, c.sink, t)
	if c.failed(err) {
		return
	}
	for _, note := range inherited {
		c.infof("table %s inherits a rule: %s", t.FullName(), note)
	}
}

// rules does the same for a sink's rules and codec. It returns the tables that
// have Avro schemas.
func (c *sinkCheck) rules(ctx context.Context) (placed []placedTable) {
	s := c.sink
	previewer := c.previewer
	scopes := ruleScopes(s)
	c.unusedRules(scopes, factory.SinkLines(c.cfg, c.Config, s))
	for _, r := range s.Filters { // copies inherit them
		scopes = append(scopes, ruleScope{matches: factory.MatchTables([]string{cmp.Or(tablefilter.IgnoreCase(r.Table), "*.*")}), follows: true})
	}
	for _, k := range s.KeyColumns {
		scopes = append(scopes, ruleScope{matches: factory.MatchTables([]string{k.Table})})
	}
	timeFormats := factory.TimeFormats(s)
	if codecInspectsTables(s) || len(timeFormats) > 0 {
		scopes = append(scopes, ruleScope{matches: factory.MatchTables(s.Tables)})
	}
	optional := map[string]bool{} // whether any table has the column
	c.eachDefinition(ctx, c.selectTables(s.Tables, scopes), func(t tablename.Ref, e *event.Event, err error) {
		if err != nil {
			return // capturedColumns has reported it
		}
		c.inheritance(e.Table)
		for _, note := range previewer.RemovedGenerated(e.Table) {
			c.infof("table %s: %s", t.Name, note)
		}
		for _, column := range previewer.OptionalColumns(e.Table) {
			optional[column.Name] = optional[column.Name] || column.Lost == nil
		}
		for _, w := range previewer.FilterWarnings(e.Table) {
			c.warn(fmt.Sprintf("table %s: %s", t.Name, w.Problem), w.Fix)
		}
		if s.Mirror && len(s.Partitioning) > 0 {
			layout, _ := previewer.MessageLayout(ctx, e.Table) // Preview reports the error
			if layout.KeysMove() && !layout.Outbox {
				c.warn(fmt.Sprintf("table %s is partitioned by a column outside its key; if that changes, a consumer can lose the row although the topic is equal", t.Name),
					"partition by key columns, unless that column never changes")
			}
		}
		if len(timeFormats) > 0 {
			c.isoKeys(ctx, timeFormats, e.Table)
		}
		if placement, err := previewer.Preview(ctx, e, nil); err != nil {
			c.tableFailed(t, err)
		} else if placement.Schemas.Value.Definition != "" {
			placed = append(placed, placedTable{t, placement})
		}
	})
	c.unknownFilterColumns(optional)
	return placed
}

// unusedRules reports rules that match no table.
func (c *destinationCheck) unusedRules(scopes []ruleScope, line func(string) int) {
	for _, scope := range scopes {
		if len(c.tables) == 0 || slices.ContainsFunc(c.tables, scope.selects) {
			continue
		}
		f := Finding{Severity: SeverityWarning, Message: scope.key + " matches no captured table", Fix: "correct the pattern, unless the table will be created later"}
		if n := line(scope.key); n > 0 {
			f.Message = fmt.Sprintf("line %d: %s", n, f.Message)
		}
		c.add(f)
	}
}

// caseMisses warns about protective patterns that match only because they ignore case.
func (c *destinationCheck) caseMisses(misses []factory.CaseMiss) {
	c.section = fmt.Sprintf("destination %s: table patterns", c.Config.Name)
	for _, m := range misses {
		message := fmt.Sprintf("%s: %s protects table %s, although their letter case differs", m.Key, m.Pattern, m.Table)
		if m.Line > 0 {
			message = fmt.Sprintf("line %d: %s", m.Line, message)
		}
		c.warn(message, factory.CaseMissHint)
	}
}

// traceLineage finds the renames and copies that a start would find.
func (c *destinationCheck) traceLineage(ctx context.Context) {
	cursor, _ := state.CurrentPosition(ctx, c.store, c.Config.Name) // savedState reports the error
	if err := c.source.TraceLineage(ctx, cursor); err != nil {
		c.warnOf("failed to search the unread binlog for renames, so inherited rules may be missing", err)
	}
}

// exposures warns about unprotected columns that may hold protected values.
func (c *destinationCheck) exposures(ctx context.Context) {
	c.section = fmt.Sprintf("destination %s: column rules", c.Config.Name)
	found, err := factory.NewExposureSearch(c.cfg, c.Config).Run(ctx, c.source, nil)
	for _, x := range found {
		if x.Unmatched == "" { // unusedRules reports the others
			c.warn(x.Problem(), x.Fix)
		}
	}
	if err != nil {
		c.warnOf("failed to search for unprotected copies of protected columns", err)
	}
}

// selectTables returns the tables that match the patterns and one of the scopes.
func (c *destinationCheck) selectTables(patterns []string, scopes []ruleScope) (selected []tablename.Ref) {
	wanted := factory.MatchTables(patterns)
	for _, t := range c.tables {
		if wanted(t.Ref) && slices.ContainsFunc(scopes, func(scope ruleScope) bool { return scope.selects(t) }) {
			selected = append(selected, t.Ref)
		}
	}
	return selected
}

// eachDefinition calls visit with an event without rows for each table, or with
// the error of a destination's column rule.
func (c *destinationCheck) eachDefinition(ctx context.Context, tables []tablename.Ref, visit func(tablename.Ref, *event.Event, error)) {
	remaining := len(tables)
	err := c.source.Sample(ctx, tables, 0, func(t tablename.Ref, e *event.Event, err error) error {
		remaining--
		if err == nil || errcode.Of(err) == errcode.SourceColumnRule {
			visit(t, e, err)
		} else {
			c.warnOf(uncheckedPrefix+"the rules for table "+t.String(), err)
		}
		return nil
	})
	if err != nil {
		c.unchecked(SeverityError, fmt.Sprintf("the rules for %d of %d tables", remaining, len(tables)), err)
	}
}

// tableFailed records the error with which the sink would stop at a table.
func (c *checker) tableFailed(t tablename.Ref, err error) {
	code, fix := errcode.Of(err), ""
	if stop, ok := errors.AsType[*encode.StopError](err); ok {
		err, fix = stop.Err, stop.Fix
	}
	if code == errcode.SinkTopicInvalid {
		err = fmt.Errorf("no valid topic: %w", err)
	}
	c.add(finding.FromError(SeverityError, "", code.Errorf("table %s: %w", t.Name, err).WithFix(fix)))
}

// partitionCounts returns the counts of those topics that exist. The broker
// check reports why they cannot be read.
func (c *sinkCheck) partitionCounts(ctx context.Context, topics []string) map[string]int32 {
	if c.broker == nil {
		return nil
	}
	counts, _ := c.broker.Recount(ctx, topics)
	return counts
}

// newTopicPartitions returns the partition count with which s would create a topic, or 0 if unknown.
func newTopicPartitions(s *config.Sink, topic string) (count int32) {
	switch {
	case s.Kafka != nil:
		count, _ = s.Kafka.Topics.PartitionsOf(topic)
	case s.Pulsar != nil:
		count, _ = s.Pulsar.Topics.PartitionsOf(topic)
	}
	return count
}

// topicUse identifies a topic, or the keys of one form in it.
type topicUse struct{ broker, topic, key string }

// firstUser returns the earlier user of a topic or key form, only at the first conflict.
func (c *checker) firstUser(use topicUse, user string) string {
	if c.topicUsers == nil {
		c.topicUsers = map[topicUse]string{}
	}
	first, used := c.topicUsers[use]
	if !used || first == user {
		c.topicUsers[use] = user
		return ""
	}
	c.topicUsers[use] = ""
	return first
}

// sharedTopic reports tables whose keys collide in a topic, and sinks that
// compete for a Pulsar topic.
func (c *sinkCheck) sharedTopic(t TableRoute, keyField string) {
	s := c.sink
	name := c.Config.Name + "/" + s.Name
	use := topicUse{broker: name, topic: t.Topic}
	if s.Kafka != nil {
		use.broker = strings.Join(s.Kafka.Brokers, ",")
	} else if s.Pulsar != nil {
		use.broker = s.Pulsar.URL
		reported := func(f Finding) bool { return f.Code == string(errcode.EngineTopicShared) }
		if other := c.firstUser(use, name); other != "" && !slices.ContainsFunc(c.findings, reported) {
			c.failed(errcode.EngineTopicShared.Errorf("sinks %s and %s both publish to Pulsar topic %s, which allows one exclusive producer", other, name, t.Topic).
				WithFix("add {destination} to the topic, and subscribe with a topic pattern"))
		}
	}
	declined := s.UniqueKeys != nil && !*s.UniqueKeys
	keepsAllLines := s.File != nil && !*s.Tombstones
	if len(t.Key) == 0 || keyField != "" || declined || keepsAllLines {
		return
	}
	table := t.TableName().String()
	if use.key = strings.Join(t.Key, ","); s.Codec == "maxwell" {
		use.key += " " + table
	}
	if other := c.firstUser(use, table+" of "+c.Config.Name); other != "" {
		c.add(Finding{Severity: SeverityWarning, Location: t.Topic,
			Message: fmt.Sprintf("keys of table %s may collide with those of %s, so compaction or a tombstone could remove the other's row", table, other),
			Fix:     "set unique_keys: true in the sink, or in the route that merges the tables, unless their keys never overlap"})
	}
}
