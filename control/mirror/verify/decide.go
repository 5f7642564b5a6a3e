package verify

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/meta"
)

// decider turns the differences of a finished comparison into results.
type decider struct {
	env         *environment
	selection   *selection
	topic       *topic
	topicReader *topicReader
	comparison  *comparison
}

func newDecider(c *comparison) decider {
	return decider{env: c.env, selection: c.selection, topic: c.topic, topicReader: c.topicReader, comparison: c}
}

// decide completes the facts about a table's differences, asks the policy, and sets the result.
func (c decider) decide(ctx context.Context, t *table) error {
	c.resetResult(t)
	if t.result.Err != nil {
		return nil
	}
	if err := c.noteUnreachable(ctx, t); err != nil || len(t.buckets) == 0 {
		return err
	}
	known := c.knownOf(t)
	if err := c.completeDifferences(t, known); err != nil {
		return err
	}
	if err := c.markPartialRows(ctx, t, known); err != nil {
		return err
	}
	facts := c.tableFacts(t, known)
	if err := c.addTopicFacts(ctx, t, known, &facts); err != nil {
		return err
	}
	counted := make([]policy.Counted, len(t.buckets))
	for i, b := range t.buckets {
		counted[i] = policy.Counted{Difference: b.Difference, Keys: b.keys}
	}
	for i, decision := range policy.Decide(facts, counted) {
		t.buckets[i].decision = decision
	}
	c.addDecisions(t)
	return nil
}

// resetResult sets the parts of a result that do not depend on differences.
func (c decider) resetResult(t *table) {
	r := &t.result
	*r = Result{Name: r.Name, Destination: r.Destination, Sink: r.Sink, Table: r.Table, Topic: r.Topic, Repaired: r.Repaired, Dropped: r.Dropped, Scanned: c.comparison.scanned,
		Unreachable: r.Unreachable}
	if t.sharedKey != nil {
		r.Err = t.sharedKey
		return
	}
	if t.keyless && len(t.buckets) > 0 { // a repair needs a key
		r.Err = errNoKey
		return
	}
	r.Rows = t.rows
	r.Equal = t.equal
	r.Outcome.NoTopic = len(c.topicReader.partitions) == 0
	r.Outcome.ActiveProducers = c.topicReader.producers.active()
}

func (c decider) addDecisions(t *table) {
	for _, b := range t.buckets {
		c.addOutcome(&t.result, b)
	}
	c.listFindings(t)
}

// knownOf returns what the drift log knows about a table by now.
func (c decider) knownOf(t *table) *drift.Table {
	known := c.env.driftOf(t, c.topic.name)
	for _, other := range c.topic.tables {
		if c.topic.anonymous && other != t { // a key without a row may belong to any of them
			known.Records = append(known.Records, c.env.driftOf(other, c.topic.name).Records...)
		}
	}
	return known
}

func (c decider) completeDifferences(t *table, known *drift.Table) error {
	unnamed := c.env.format.Envelope == message.Flat && t.layout.KeyValue == ""
	unread := unnamed && c.env.opts.Drift.HasUnpublished(c.env.sink.Name, c.topic.name)
	rekeyed := known.Has(event.DriftKeyChange)
	moved, err := c.keysMayHaveMoved(t, known)
	adopted := t.countKeys(func(b *bucket) bool {
		return b.Owner == policy.Adopted && c.topicReader.producers.owner(b.producer, known) == policy.Silent
	})
	for _, b := range t.buckets {
		mayHaveMissedMessage := c.comparison.overtaken && differs(b.Last)
		b.Unproven = b.changing || mayHaveMissedMessage
		if b.Last == policy.Absent {
			b.Covered, b.MayHaveExpired = c.explainAbsence(t, known, b.partition, b.firstRow)
		}
		if !b.Remove {
			continue
		}
		// An adoption covers the keys that were shown, not rows that were deleted since.
		staysAdopted := b.Owner == policy.Adopted && adopted <= known.Others.Adoptable
		if owner := c.topicReader.producers.owner(b.producer, known); owner != policy.Silent || !staysAdopted {
			b.Owner = owner
		}
		keyWasAltered := b.mismatch == irreversible && rekeyed
		earlierForm := b.hasOtherForm() || keyWasAltered
		knownToBeGone := b.ParentDeleted || b.AlreadyDeleted
		b.MayBeUnread = unread
		b.MayHaveMoved = !knownToBeGone && (moved || earlierForm)
		if earlierForm && !b.rowKnown && t.rows > 0 {
			b.RowElsewhere = len(c.topicReader.partitions) > 1
			explained := rekeyed || b.mismatch == otherDates
			b.Replaced = explained && b.keys <= t.rows+c.allowedDeletes(t, known)
		}
		b.Rekeyed = rekeyed && b.mismatch == otherFields
		// A key column that was replaced looks like a renamed one, except that few keys match a row.
		if b.Rekeyed && b.rowKnown && !b.Replaced && t.rows > 0 && b.keys > c.allowedDeletes(t, known) {
			b.RowElsewhere = len(c.topicReader.partitions) > 1
		}
	}
	return err
}

// markPartialRows finds out why messages lack columns, which they do not show themselves.
func (c decider) markPartialRows(ctx context.Context, t *table, known *drift.Table) error {
	s := c.env
	if t.countKeys(func(b *bucket) bool { return b.Last == policy.OlderColumns }) == 0 {
		return nil
	}
	partial := known.Has(event.DriftPartialRow) // all that a sink without repairs knows
	repairs := s.sink.AutoRepair != nil
	if repairs {
		mayJudge := s.opts.Automatic != nil || s.sink.Mirror
		partial = mayJudge && known.HasPartialRows(s.sink.AutoRepair.AfterAlter)
	}
	if !partial && repairs && s.sink.Mirror && s.opts.Automatic == nil { // the command's drift log is from its start
		ctx, cancel := context.WithTimeout(ctx, state.Timeout)
		defer cancel()
		latest, err := state.LoadDrift(ctx, s.store, s.destination.Name)
		if err != nil && !errors.Is(err, meta.ErrDamaged) {
			return err
		}
		partial = latest.Of(known.SinkTable, "").HasPartialRows(s.sink.AutoRepair.AfterAlter)
	}
	for _, b := range t.buckets {
		b.Partial = partial && b.Last == policy.OlderColumns
	}
	return nil
}

func (t *table) countKeys(selected func(*bucket) bool) (keys int64) {
	for _, b := range t.buckets {
		if selected(b) {
			keys += b.keys
		}
	}
	return keys
}

func (t *table) absentRows() int64 {
	return t.countKeys(func(b *bucket) bool { return b.Last == policy.Absent })
}

// keysMayHaveMoved reports whether rows may have got other keys without row events.
func (c decider) keysMayHaveMoved(t *table, known *drift.Table) (bool, error) {
	inKey := func(column string) bool {
		return slices.ContainsFunc(t.layout.Key, func(i int) bool { return strings.EqualFold(t.definition.Columns[i].Name, column) })
	}
	changesKey := func(r drift.Record) bool { return r.Cause != event.DriftAlter && slices.ContainsFunc(r.Columns, inKey) }
	if slices.ContainsFunc(known.Records, changesKey) {
		return true, nil
	}
	audit := c.selection.nominees == nil && !known.ExplainsDifferences() && !known.NeedsFill(c.env.driftSettings())
	unseenUpdates := audit || known.HasTrait(drift.HidesUpdates)
	if c.env.opts.Automatic == nil || !unseenUpdates || t.absentRows() == 0 {
		return false, nil
	}
	return c.selection.plan.sharesValues(t)
}

func (c decider) tableFacts(t *table, known *drift.Table) policy.Table {
	auto := c.env.opts.Automatic
	dropped := t.result.Dropped || c.topic.anonymous && slices.ContainsFunc(c.topic.tables, func(t *table) bool { return t.result.Dropped })
	approved, shown := c.env.opts.DeleteExtra, int64(0) // the command shows its own plan
	if auto != nil {
		approved, shown = known.Approved(), known.Waiting()
	}
	var waiting int64
	if !approved && c.selection.nominees == nil {
		waiting = shown
	}
	return policy.Table{
		Mirror:      c.env.sink.Mirror,
		AfterAlter:  auto != nil && auto.AfterAlter,
		AtLeastOnce: c.env.atLeastOnce(),
		Tombstones:  factory.DeletesKeys(c.env.sink),

		Approved:       approved,
		Command:        auto == nil,
		ShownDeletes:   shown,
		WaitingDeletes: waiting,
		Strict:         c.env.opts.Strict,
		AllowedDeletes: c.allowedDeletes(t, known),

		Dropped:     dropped,
		Recreated:   !dropped && known.Has(event.DriftDrop),
		Emptied:     known.HasPendingRemoval(),
		Refilled:    known.HasTrait(drift.RewritesRows),
		Cascaded:    known.Has(event.DriftCascade),
		WasExcluded: known.WasExcluded,
		Oversized:   known.Has(event.DriftOversized),
	}
}

// allowedDeletes returns what is left of a table's max_deletes.
func (c decider) allowedDeletes(t *table, known *drift.Table) int64 {
	if c.env.opts.Automatic == nil {
		return 0
	}
	keys := t.countKeys((*bucket).isLiveKeyOfSink)
	for _, other := range c.topic.tables {
		if other == t || c.topic.anonymous {
			keys += other.rows
		}
	}
	if c.selection.nominees != nil {
		keys = c.selection.nominees.Keys
	}
	recent := known.RecentDeletes(c.env.opts.Drift.Now())
	return c.env.opts.Automatic.AllowedDeletes(keys+recent) - recent
}

// addTopicFacts finds out whether the topic can take, and would keep, the rows that it lacks.
func (c decider) addTopicFacts(ctx context.Context, t *table, known *drift.Table, facts *policy.Table) error {
	switch kafka, name := c.env.sink.Kafka, c.topic.name; {
	case t.absentRows() == 0 || c.selection.nominees != nil:
	case len(c.topicReader.partitions) == 0 && kafka != nil:
		snapshotted := known.Covered.IsZero() && known.Complete.IsZero() && t.countKeys(func(b *bucket) bool { return b.Covered }) > 0
		wasCompared := known.Topic == name && (known.HasTopic || known.Obstacle == policy.TopicMissing)
		wasUsed := !known.Has(event.DriftCluster) && (c.env.saved.Partitions[name] > 0 || snapshotted || wasCompared)
		facts.TopicUnavailable = !*kafka.Topics.Create || wasUsed && !kafka.Topics.Recreate
	case len(c.topicReader.partitions) == 0: // Pulsar deletes inactive topics by itself
		facts.TopicExpires = !c.env.sink.Mirror && !c.env.sink.Pulsar.Topics.Compact
	case c.env.opts.Automatic == nil && !c.env.sink.Mirror:
		facts.TopicExpires = true // the command republishes such rows only with Strict
	default:
		ctx, cancel := context.WithTimeout(ctx, c.env.brokerWait())
		defer cancel()
		command, err := c.env.broker.CompactCommand(ctx, name)
		if err != nil {
			return topicError(ctx, err)
		}
		t.result.Outcome.CompactCommand = command
		// The broker may not reveal its settings. Only a mirror refills the topic then, and watches it for losses.
		facts.TopicExpires = command != "" && !known.MayKeepMessages()
		if command == "" && !c.env.sink.Mirror {
			facts.TopicExpires = len(c.env.broker.CompactedTopics(ctx, []string{name})) == 0
		}
	}
	return nil
}

func (c decider) addOutcome(r *Result, b *bucket) {
	o, d := &r.Outcome, b.decision
	if d.Action > o.Action || d.Action == o.Action && d.Obstacle < o.Obstacle { // ties must not depend on the order of keys
		o.Action, o.Obstacle, o.Keys = d.Action, d.Obstacle, 0
	}
	if d.Action == o.Action && d.Obstacle == o.Obstacle {
		o.Keys += b.keys
	}
	if b.Remove && b.Owner != policy.Own {
		o.Others.Keys += b.keys
	}
	switch {
	case d.Action == policy.Ignore && b.Last == policy.Absent:
		o.AbsentRows += b.keys
	case d.Action == policy.Retry:
		o.Unproven += b.keys
	case d.Obstacle == policy.SilentProducer:
		o.Others.Adoptable += b.keys
		o.Others.Ends = c.comparison.ends
		o.Others.AddProducer(c.topicReader.producers.name(b.producer))
	case d.Action == policy.Ask && b.Remove && d.Obstacle != policy.Exclusion:
		o.DeletesWaiting += b.keys
	case d.Action == policy.Apply:
		o.Applicable += b.keys
		r.Plan.Rows += b.repairs.Rows
		r.Plan.Deletes += b.repairs.Deletes
		if b.RowElsewhere {
			r.Risky += b.repairs.Deletes
		}
		mayHitLiveRow := !b.rowKnown && (b.hasOtherForm() || b.Replaced || b.RowElsewhere)
		r.Snapshot = r.Snapshot || b.repairs.Deletes > 0 && mayHitLiveRow
	}
}
