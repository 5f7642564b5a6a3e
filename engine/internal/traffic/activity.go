package traffic

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

const (
	// maxActivities bounds the memory for a source that keeps creating tables.
	maxActivities = 200_000
	// A rate covers the current window and the one before it.
	rateWindow = 10 * time.Second
)

// activity is the traffic of one table. Unlike a metric series, every table has one.
type activity struct {
	rows              int64
	window            int64 // of current, counted from the Counter's start
	current, previous int64
	changed           time.Duration // when its last change was confirmed, from the Counter's start
}

func (a *activity) add(rows, window int64) {
	if window > a.window {
		if window > a.window+1 {
			a.current = 0
		}
		a.window, a.previous, a.current = window, a.current, 0
	}
	a.rows += rows
	a.current += rows
}

func (c *Counter) windowAt(now time.Time) int64 { return int64(now.Sub(c.since) / rateWindow) }

func (c *Counter) activityOf(name tablename.Name) *activity {
	a := c.activities[name]
	if a == nil {
		a = new(activity)
		if len(c.activities) < maxActivities {
			c.activities[name] = a
		}
	}
	return a
}

// evictActivities drops those of idle tables if there is no room for another.
func (c *Counter) evictActivities(now time.Time) {
	if len(c.activities) == maxActivities {
		idle := c.windowAt(now.Add(-idleAfter))
		maps.DeleteFunc(c.activities, func(_ tablename.Name, a *activity) bool { return a.window < idle })
	}
}

// ActiveSince returns the tables that have had rows since about a time.
func (c *Counter) ActiveSince(since time.Time) (tables []tablename.Name) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, a := range c.activities {
		if since.Before(c.since) || a.window >= c.windowAt(since) {
			tables = append(tables, name)
		}
	}
	return tables
}

// Activity returns the confirmed rows of a table, and their recent rate.
func (c *Counter) Activity(name tablename.Name, now time.Time) (rows int64, perSecond float64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := c.activities[name]
	if known == nil {
		return 0, 0
	}
	return known.rows, c.rateOf(*known, now)
}

func (c *Counter) rateOf(a activity, now time.Time) float64 {
	age := now.Sub(c.since)
	a.add(0, c.windowAt(now))
	span := max(min(age, rateWindow+age%rateWindow), time.Second)
	return math.Round(float64(a.previous+a.current)/span.Seconds()*10) / 10
}

// Busiest implements [admin.Traffic].
func (c *Counter) Busiest(n int, now time.Time) (ranked []admin.TableRate) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, a := range c.activities {
		t := admin.TableRate{Rows: a.rows, RowsPerSecond: c.rateOf(*a, now)}
		if len(ranked) == n && t.Compare(ranked[n-1]) > 0 { // most tables need no name
			continue
		}
		t.Name = name.String()
		i, _ := slices.BinarySearchFunc(ranked, t, admin.TableRate.Compare)
		ranked = slices.Insert(ranked, i, t)
		ranked = ranked[:min(len(ranked), n)]
	}
	return ranked
}

// LastChange returns when a table last had a row that was not a snapshot's, or the zero time.
func (c *Counter) LastChange(name tablename.Name) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if a := c.activities[name]; a != nil && a.changed > 0 {
		return c.since.Add(a.changed)
	}
	return time.Time{}
}
