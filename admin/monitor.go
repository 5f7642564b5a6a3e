package admin

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

const (
	sampleInterval = 2 * time.Second
	keptSamples    = 150 // five minutes
	rateSamples    = 3   // averaged for the current rate
	busiestTables  = 8
)

// monitor samples the report to derive what a single one cannot show: rates,
// recent history and past errors.
type monitor struct {
	report func() Report

	mu     sync.Mutex // held while fetching a report, because an older one would look like a restart
	series map[seriesKey]*series
}

// seriesKey names a sink, or with an empty sink a destination's source.
type seriesKey struct{ destination, sink string }

// series is the history of one source or sink.
type series struct {
	Destination string   `json:"destination"`
	Sink        string   `json:"sink,omitempty"`
	Samples     []sample `json:"samples"`

	rows        int64
	earlierRows int64      // before the counter last restarted
	retention   *Retention // the last known one
	retentionAt time.Time
	sampled     time.Time
	lastError   PastError
}

type sample struct {
	Time int64   `json:"time"` // Unix milliseconds
	Rate float64 `json:"rows_per_second"`
	Lag  float64 `json:"lag_seconds"`

	LagUnknown bool `json:"lag_unknown,omitempty"`
}

func (m *monitor) run(ctx context.Context) {
	m.sample(time.Now())
	for retry.Sleep(ctx, sampleInterval) == nil {
		m.sample(time.Now())
	}
}

func (m *monitor) sample(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	report := m.report()
	next := map[seriesKey]*series{} // without what a reload has removed
	add := func(key seriesKey, rows int64, lag float64, lagUnknown bool, problem string) {
		s := m.series[key]
		if s == nil {
			s = &series{Destination: key.destination, Sink: key.sink, Samples: []sample{}}
		} else {
			s.Samples = append(s.Samples[max(0, len(s.Samples)+1-keptSamples):], sample{now.UnixMilli(), rate(s.rows, rows, now.Sub(s.sampled)), lag, lagUnknown})
		}
		if problem != "" && m.series != nil { // at startup, nothing is connected yet
			s.lastError = PastError{problem, now}
		}
		s.earlierRows = s.rowsBefore(rows)
		s.rows, s.sampled, next[key] = rows, now, s
	}
	for _, d := range report.Destinations {
		add(seriesKey{d.Name, ""}, d.Rows, d.LagSeconds, d.LagUnknown, d.Error)
		if source := next[seriesKey{d.Name, ""}]; d.Retention != nil || d.State == Standby {
			source.retention, source.retentionAt = d.Retention, now
		}
		for _, s := range d.Sinks {
			add(seriesKey{d.Name, s.Name}, s.Rows, s.LagSeconds, s.LagUnknown, s.Error)
		}
	}
	m.series = next
}

// rate returns a counter's increase per second. A counter that fell has restarted.
func rate(before, after int64, elapsed time.Duration) float64 {
	if after < before {
		before = 0
	}
	return math.Round(float64(after-before)/max(elapsed, time.Second).Seconds()*10) / 10
}

// status returns the current report with the derived fields.
func (m *monitor) status() Report {
	m.mu.Lock()
	defer m.mu.Unlock()
	report := m.report()
	report.Time, report.Destinations = time.Now(), slices.Clone(report.Destinations)
	for i := range report.Destinations {
		d := &report.Destinations[i]
		source := cmp.Or(m.series[seriesKey{d.Name, ""}], new(series))
		d.RowsPerSecond = source.rate()
		d.LastError = source.lastError
		d.Tables = busiest(d, report.Time)
		d.EarlierRows = source.rowsBefore(d.Rows)
		if d.Retention == nil {
			d.LastRetention = source.lastRetention(report.Time)
		}
		d.Sinks = slices.Clone(d.Sinks)
		for j := range d.Sinks {
			s := cmp.Or(m.series[seriesKey{d.Name, d.Sinks[j].Name}], new(series))
			d.Sinks[j].RowsPerSecond, d.Sinks[j].LastError = s.rate(), s.lastError
		}
	}
	return report
}

// rowsBefore returns the rows that a counter with this value has lost by restarting.
func (s *series) rowsBefore(rows int64) int64 {
	if rows < s.rows {
		return s.earlierRows + s.rows
	}
	return s.earlierRows
}

// lastRetention counts down from the last measurement, for a source that does not answer.
func (s *series) lastRetention(now time.Time) *Retention {
	if s.retention == nil || s.retention.Purged { // a recovery may have moved the cursor since
		return nil
	}
	r := *s.retention
	r.SecondsLeft = max(0, r.SecondsLeft-now.Sub(s.retentionAt).Round(time.Second).Seconds())
	return &r
}

func (s *series) rate() *float64 {
	recent, sum := s.Samples[max(0, len(s.Samples)-rateSamples):], 0.0
	for _, v := range recent {
		sum += v.Rate
	}
	return new(math.Round(sum/float64(max(1, len(recent)))*10) / 10)
}

// busiest ranks the tables of all sinks.
func busiest(d *Destination, now time.Time) []TableRate {
	byName := map[string]TableRate{}
	for _, sink := range d.Sinks {
		if sink.Traffic == nil {
			continue
		}
		for _, t := range sink.Traffic.Busiest(busiestTables, now) {
			// Sinks publish the same changes, so take the highest count, not the sum.
			other := byName[t.Name]
			byName[t.Name] = TableRate{t.Name, max(t.Rows, other.Rows), max(t.RowsPerSecond, other.RowsPerSecond)}
		}
	}
	ranked := slices.SortedFunc(maps.Values(byName), TableRate.Compare)
	return ranked[:min(len(ranked), busiestTables)]
}

func (m *monitor) history() []series {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := []series{}
	for _, s := range m.series {
		all = append(all, *s) // samples are only appended, so they can be shared
	}
	return all
}
