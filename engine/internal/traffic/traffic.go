// Package traffic counts a sink's published row changes by table and by
// latency. It works per binlog event, not per row, and takes one lock per batch.
package traffic

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

const (
	// maxTables bounds the metric series of one sink.
	maxTables = 100
	// A table that is idle for this long yields its counter when all are taken.
	// Otherwise a snapshot of many small tables would hide the busy ones.
	idleAfter     = 10 * time.Minute
	evictInterval = time.Minute
)

var latencyBounds = [...]float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300, 1800}

type tableCounter struct {
	admin.TableRows
	lastUsed time.Time
	activity *activity // saves a second lookup
}

// Counter implements [admin.Traffic].
type Counter struct {
	since time.Time

	mu         sync.Mutex
	tables     map[tablename.Name]*tableCounter
	activities map[tablename.Name]*activity
	other      admin.TableRows
	lastEvict  time.Time
	buckets    [len(latencyBounds) + 1]uint64
	sum        float64
}

// New returns a counter at zero.
func New() *Counter {
	return &Counter{since: time.Now(), tables: map[tablename.Name]*tableCounter{}, activities: map[tablename.Name]*activity{}, other: admin.TableRows{Table: admin.OtherTables}}
}

// Add counts a batch that the broker has just confirmed, as
// bridge.Options.Confirmed reports it: Skip covers the rows without a message.
func (c *Counter) Add(events []*event.Event) {
	now := time.Now()
	micros, window := now.UnixMicro(), c.windowAt(now)
	age := now.Sub(c.since)
	c.mu.Lock()
	defer c.mu.Unlock()
	var table *event.Table
	var counts *admin.TableRows
	var recent *activity
	for _, e := range events {
		if e.Kind != event.Rows || e.Table == nil || e.Skip >= e.Rows {
			continue
		}
		if e.Table != table {
			table = e.Table
			counts, recent = c.countsOf(table, now)
		}
		rows := int64(e.Rows - e.Skip)
		recent.add(rows, window)
		switch {
		case e.Snapshot() != nil:
			counts.Snapshot += rows
			continue // snapshot rows have no commit time
		case e.Op == event.Insert:
			counts.Inserts += rows
		case e.Op == event.Update:
			counts.Updates += rows
		default:
			counts.Deletes += rows
		}
		recent.changed = age
		seconds := float64(max(0, micros-e.Txn.Time)) / 1e6 // the source's clock may be ahead
		bucket, _ := slices.BinarySearch(latencyBounds[:], seconds)
		c.buckets[bucket] += uint64(rows)
		c.sum += seconds * float64(rows)
	}
}

func (c *Counter) countsOf(t *event.Table, now time.Time) (*admin.TableRows, *activity) {
	name := t.TableName()
	counter := c.tables[name]
	if counter == nil {
		if len(c.tables) == maxTables && now.Sub(c.lastEvict) >= evictInterval {
			c.lastEvict = now
			c.evictActivities(now)
			maps.DeleteFunc(c.tables, func(_ tablename.Name, t *tableCounter) bool { return now.Sub(t.lastUsed) >= idleAfter })
		}
		if len(c.tables) == maxTables {
			return &c.other, c.activityOf(name)
		}
		counter = &tableCounter{Schema: t.Schema, Table: t.Name, activity: c.activityOf(name)}
		c.tables[name] = counter
	}
	counter.lastUsed = now
	return &counter.TableRows, counter.activity
}

// Tables returns the counts in name order, followed by the overflow if any.
func (c *Counter) Tables() []admin.TableRows {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := make([]admin.TableRows, 0, len(c.tables)+1)
	for _, t := range c.tables {
		out = append(out, t.TableRows)
	}
	slices.SortFunc(out, func(a, b admin.TableRows) int {
		return cmp.Or(strings.Compare(a.Schema, b.Schema), strings.Compare(a.Table, b.Table))
	})
	if c.other.Total() > 0 {
		out = append(out, c.other)
	}
	return out
}

// Latency returns the distribution of the time from commit to confirmation.
func (c *Counter) Latency() admin.Histogram {
	c.mu.Lock()
	defer c.mu.Unlock()
	return admin.Histogram{Since: c.since, Bounds: slices.Clone(latencyBounds[:]), Counts: slices.Clone(c.buckets[:]), Sum: c.sum}
}
