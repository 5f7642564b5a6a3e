package verify

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
)

// startupTime bounds how long after the first snapshot request its sinks start.
const startupTime = time.Minute

// coverage is the evidence that every row of a table should have a message.
// Snapshots are numbered as in entry.snapshot.
type coverage struct {
	published bool // the topic has messages of the table
	rekeyed   bool // some have a key with other fields

	// These are about the messages of current rows.
	firstEpoch   bool                         // one is from the sink's first epoch
	currentEpoch map[int]bool                 // for each snapshot that has any: one is from the current epoch
	firstRow     map[snapshotPartition]uint64 // the lowest index of those rows
}

type snapshotPartition struct {
	snapshot  int32
	partition int32
}

// observe records a message and the row of its key, which may be nil.
func (c *coverage) observe(row, m *entry) {
	c.published = true
	if row == nil {
		return
	}
	c.firstEpoch = c.firstEpoch || m.is(flagFirstEpoch)
	if m.snapshot == 0 {
		return
	}
	at := snapshotPartition{int32(m.snapshot), m.partition}
	if first := c.firstRow[at]; first == 0 || row.index < first {
		c.firstRow[at] = row.index
	}
	if !c.currentEpoch[m.snapshot] {
		c.currentEpoch[m.snapshot] = m.is(flagCurrentEpoch)
	}
}

// observeOtherKey records a message whose key has other fields than the table's.
func (c *coverage) observeOtherKey(m *entry) { c.rekeyed = c.rekeyed || m.is(flagOwn|flagSequenced) }

// loadSnapshots finds the snapshots that have been read for this sink.
func (c *topicReader) loadSnapshots(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, state.Timeout)
	defer cancel()
	log := state.NewSnapshotLog(c.env.store, c.env.destination.Name)
	if err := log.Load(ctx); err != nil {
		return factory.ExplainStateTimeout(c.env.cfg, err)
	}
	born, _ := c.env.saved.Origin()
	client := state.SinkID(c.env.destination.Name, c.env.sink.Name).Client
	for _, e := range log.Status().Ended {
		r := e.Request
		// A request for all sinks does not cover one that was added later.
		startedTogether := r.Reason == snapshot.ReasonStart && born.Sub(r.At) < startupTime
		forAll := len(r.Clients) == 0 && e.At.After(born) && (r.At.After(born) || startedTogether)
		if !e.Cancelled && r.Reason != snapshot.ReasonRepair && (forAll || slices.Contains(r.Clients, client)) {
			c.snapshots, c.snapshotsEnd = append(c.snapshots, e), max(c.snapshotsEnd, e.End)
		}
	}
	return nil
}

// explainAbsence returns the evidence about the rows of one partition that have no message:
// whether the whole table was published, and whether retention may have removed messages
// since. firstRow is their lowest index.
func (c decider) explainAbsence(t *table, known *drift.Table, in int32, firstRow uint64) (covered, mayHaveExpired bool) {
	if c.env.opts.Automatic == nil && c.env.sink.AutoRepair == nil {
		known = new(drift.Table) // such a sink promises nothing about rows that it never sent, or that expired
	}
	if known.HasPending(event.DriftRename) || known.WasExcluded {
		return true, false
	}
	retainedSince := func(at time.Time) bool {
		lossIsExplained := known.HasPendingTrait(drift.EmptiesTopic)
		partitions := c.topicReader.partitions
		lostNothing := len(partitions) > 0 && !slices.ContainsFunc(partitions, func(p *partition) bool { return p.mayLackMessagesFrom(at) })
		return lossIsExplained || lostNothing
	}
	since, covered := known.CoveredSince()
	if covered && retainedSince(since) {
		return true, false
	}
	mayHaveExpired = covered
	for i, s := range c.topicReader.snapshots {
		if !readsAll(&s, t) || !c.env.readFor(&s, t) {
			continue
		}
		reached := known.All.Selection.UnchangedSince(s.Request.At) || c.reachedTopic(i+1, t)
		// A snapshot starts with the lowest keys, so retention removes those first.
		if first, ok := t.firstRow[snapshotPartition{int32(i + 1), in}]; !retainedSince(s.Request.At) && (!ok || first > firstRow) {
			covered, mayHaveExpired = covered || reached, true
		} else if reached {
			return true, false
		}
	}
	return covered, mayHaveExpired
}

// mayLackMessagesFrom is false if the broker has removed nothing, or still has an earlier message.
// Pulsar does not report removals, so only the latter applies there.
func (p *partition) mayLackMessagesFrom(at time.Time) bool {
	return !p.Untrimmed && (p.oldest.IsZero() || !p.oldest.Before(at))
}

// fillScope is the part of a table that the snapshot settings select.
type fillScope struct {
	table bool
	where string
}

func (s fillScope) everyRow() bool { return s.table && s.where == "" }

func (s *services) fillScopeOf(t *table) fillScope {
	scope := fillScope{table: matches(s.destination.Snapshot.Tables, t.name)}
	for name, condition := range s.destination.Snapshot.Where {
		isFallback := scope.where == "" && strings.EqualFold(name, t.result.Table)
		if name == t.result.Table || isFallback {
			scope.where = condition
		}
	}
	return scope
}

// readsAll reports whether a snapshot asked for every row of a table.
func readsAll(s *snapshot.Ended, t *table) bool {
	for name := range s.Request.Where {
		if strings.EqualFold(name, t.result.Table) {
			return false
		}
	}
	return matches(s.Captured, t.name) && matches(s.Request.Tables, t.name) && !t.layout.SkipsSnapshots
}

// readFor reports whether the sink published a table when a snapshot was requested.
// The snapshot may have skipped it otherwise.
func (s *services) readFor(e *snapshot.Ended, t *table) bool {
	patterns, ok := e.Request.TablesFor(state.SinkID(s.destination.Name, s.sink.Name).Client)
	return ok && matches(patterns, t.name)
}

// reachedTopic reports whether a snapshot ran with the table's current topic,
// key and filter.
func (c decider) reachedTopic(number int, t *table) bool {
	if c.env.saved.Settings != "" && c.topicReader.snapshots[number-1].Request.At.After(c.env.saved.SettingsSince) && !t.rekeyed {
		return true
	}
	if current, seen := t.currentEpoch[number]; seen && (current || !t.layout.Filtered) {
		return true
	}
	// The table was empty or did not exist yet, unless the settings have changed.
	_, secondEpoch := c.env.saved.Origin()
	keptItsTopic := !t.layout.Filtered && t.firstEpoch
	sameSettings := c.env.saved.Offset < secondEpoch || keptItsTopic
	return sameSettings && t.published && !t.rekeyed
}
