package engine_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/testenv/simulated"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/sink"
)

// consumer is a sink or client, and what its topic must contain.
type consumer struct {
	name   string
	id     meta.Identity
	broker simulated.Broker

	configured, paused, masked bool
	protected                  bool // the mask is in force

	// Reasons for which it may stop. Nothing else may stop it (I12, I14).
	poisoned    bool // a transaction cannot be published
	relocated   bool // it has been lost
	lost        bool // its binlog may be purged
	corrupt     bool // its cursor is
	interrupted bool // its broker may hold unacknowledged messages

	skippedChunk bool // snapshots wait for it while it is stopped

	missing   map[int64]change // by version
	snapshots map[string]int   // a snapshot of each table must follow that many messages
	captured  []string         // the tables that it has switched to
	newest    int64            // version in the database
	mayRepeat int64            // versions up to this one, after a rewind or reset
	current   bool             // it had everything at the last check
	failure   error            // of the client's last connection

	seen      int // messages
	published map[int64]bool
	last      map[simulated.Row]int64 // by table and key
}

type change struct {
	simulated.Row
	skippable bool  // its transaction has a large row
	first     int64 // version in its transaction
}

func newConsumer(name string, id meta.Identity, configured bool) *consumer {
	return &consumer{name: name, id: id, configured: configured, newest: int64(len(allTables)), captured: tableSets[0], missing: map[int64]change{}, published: map[int64]bool{}, last: map[simulated.Row]int64{}}
}

func (c *consumer) expectSnapshot(tables []string, after int) {
	if c.snapshots == nil {
		c.snapshots = map[string]int{}
	}
	for _, table := range tables {
		c.snapshots[table] = after
	}
}

// accept allows what a choice has announced, and nothing else.
func (c *consumer) accept(choice string, effect admin.Effect, tablesChanged bool) {
	switch choice {
	case "reconcile":
		if tablesChanged && strings.Contains(effect.Skips, "partly published") {
			maps.DeleteFunc(c.missing, func(version int64, m change) bool {
				for v := m.first; v < version; v++ {
					if c.published[v] {
						return true
					}
				}
				return false
			})
		}
	case "skip":
		maps.DeleteFunc(c.missing, func(_ int64, m change) bool { return m.skippable })
		if strings.Contains(effect.Skips, "snapshot chunk") {
			c.snapshots, c.skippedChunk = nil, true
		}
	case "snapshot", "latest", "forget":
		clear(c.missing)
		return
	}
	if effect.Repeats != "" {
		c.mayRepeat = c.newest
	}
}

func (w *world) mayStop(c *consumer, problem string) bool {
	replay := strings.Contains(problem, "[ENGINE_REPLAY_IMPOSSIBLE]") || strings.Contains(problem, "[ENGINE_CAPTURE_CHANGED]")
	return c.poisoned || c.lost || c.corrupt || replay && (c.interrupted || w.has("crash", "kill") || w.has("failover") && w.has("mask", "tables", "standby"))
}

func (w *world) violated(format string, args ...any) {
	w.violation = cmp.Or(w.violation, fmt.Sprintf(format, args...))
}

func (w *world) hasCursor(c *consumer) bool {
	_, err := w.store.Open(nil, false).Load(w.t.Context(), c.id)
	return !errors.Is(err, meta.ErrNotFound)
}

// observe reads the new messages of every topic.
func (w *world) observe() {
	for _, c := range w.sinks() {
		for _, m := range c.broker.Messages()[c.seen:] {
			c.seen++
			w.consume(c, m)
		}
	}
	w.checkResources()
}

func (w *world) checkResources() {
	switch audit := w.db.Audit(); {
	// A cursor that is moved back reads with definitions that the source supplies again.
	case audit.Unknown != "" && !w.has("rewind", "corrupt", "purge", "restore"):
		w.violated("I6 %s", audit.Unknown)
	case audit.Evicted != "":
		w.violated("I11 %s", audit.Evicted)
	case audit.Peak > 1+len(w.consumers):
		w.violated("I11 the source had %d readers at once", audit.Peak)
	}
	for _, n := range w.nodes {
		if n.engine == nil {
			continue
		}
		for _, ring := range n.engine.Server().Status() {
			// A subscription that has caught up brings the events of its own ring along.
			if limit := ring.MaxEvents * len(w.consumers); ring.RingEvents > limit {
				w.violated("I9 the ring holds %d events, but its limit is %d", ring.RingEvents, limit)
			}
		}
	}
}

func (w *world) consume(c *consumer, m simulated.Message) {
	var row struct {
		Table string
		Data  struct{ ID, Version int64 }
	}
	w.must(json.Unmarshal(m.Value, &row))
	key, version := simulated.Row{Table: row.Table, Key: row.Data.ID}, row.Data.Version
	snapshot := slices.ContainsFunc(m.Headers, func(h sink.Header) bool { return h.Name == "snapshot" })
	w.log.Info("MESSAGE", "sink", c.name, "table", key.Table, "key", key.Key, "version", version, "snapshot", snapshot, "sequence", m.Sequence)
	switch {
	case c.protected && bytes.Contains(m.Value, []byte(simulated.Secret)):
		w.violated("I8 sink %s: outdated settings published the excluded column of version %d", c.name, version)
	case version <= c.mayRepeat:
	case c.relocated && !w.gtids && w.onLost == "earliest" && w.has("crash", "kill", "broker"): // it could not be replayed
	case !snapshot && c.published[version]:
		w.violated("I7 sink %s: version %d is duplicated", c.name, version)
	case version < c.last[key]:
		w.violated("I4 sink %s: version %d follows version %d of its key", c.name, version, c.last[key])
	}
	if c.last[key] = version; !snapshot {
		c.published[version] = true
		delete(c.missing, version)
	} else if c.seen > c.snapshots[row.Table] {
		delete(c.snapshots, row.Table)
	}
}

// check requires that each sink either has every change or reports why not, and that
// its reason is its own.
func (w *world) check() {
	w.settle()
	w.observe()
	status := w.owner().status()
	holdsSnapshots := func(c *consumer) bool {
		stopped := func(s admin.Sink) bool { return s.Name == c.name && s.Error != "" }
		return c.broker.Condition() != simulated.Up || c.skippedChunk && slices.ContainsFunc(status.Sinks, stopped)
	}
	for _, c := range w.sinks() {
		c.current = false
		if !c.configured || c.paused || c.broker.Condition() != simulated.Up {
			continue
		}
		problem := status.Error
		if i := slices.IndexFunc(status.Sinks, func(s admin.Sink) bool { return s.Name == c.name }); i >= 0 {
			problem = cmp.Or(status.Sinks[i].Error, problem)
		}
		switch {
		case problem != "" && !w.mayStop(c, problem):
			w.violated("I14 sink %s has stopped without a reason of its own: %s", c.name, problem)
		case problem != "":
		case len(c.missing) > 0:
			w.violated("I13 sink %s is healthy, but lacks the versions %v", c.name, slices.Sorted(maps.Keys(c.missing)))
		case len(c.snapshots) > 0 && !slices.ContainsFunc(w.sinks(), holdsSnapshots):
			w.violated("I14 sink %s is healthy, but lacks a snapshot of %v", c.name, slices.Sorted(maps.Keys(c.snapshots)))
		default:
			c.current, c.captured, c.lost, c.interrupted, c.corrupt = true, w.tables, false, false, false
		}
	}
}

// finish ends all faults, applies the safest choices, and requires complete topics.
func (w *world) finish() {
	if w.violation != "" {
		return
	}
	w.check()
	w.store.CrashAfter(0)
	for i, c := range w.sinks() {
		if c.broker.Set(simulated.Up); !c.configured && w.hasCursor(c) {
			w.addOrRemoveSink(i)
		}
		if c.paused {
			w.togglePause(i)
		}
	}
	w.check()
	for range 40 {
		if w.violation != "" || !slices.ContainsFunc(w.sinks(), func(c *consumer) bool { return c.configured && !c.current }) {
			break
		}
		w.recover(0)
		w.check()
	}
	for _, c := range w.sinks() {
		switch {
		case !c.configured:
		case !c.current:
			w.violated("I12 sink %s cannot be recovered", c.name)
		case len(c.snapshots) > 0:
			w.violated("I3 sink %s lacks a snapshot of %v", c.name, slices.Sorted(maps.Keys(c.snapshots)))
		}
	}
	w.checkClient()
}

func (w *world) checkClient() {
	c := w.client()
	if !w.hasCursor(c) {
		return
	}
	if w.runClient(0); c.failure != nil { // a restart of the destination disconnects it
		w.settle()
		w.runClient(0)
	}
	switch {
	case c.failure != nil && !w.mayStop(c, ""):
		w.violated("I14 the client has stopped without a reason of its own: %v", c.failure)
	case c.failure == nil && len(c.missing) > 0:
		w.violated("I3 the client lacks the versions %v", slices.Sorted(maps.Keys(c.missing)))
	}
}
