package factory

import (
	"context"
	"log/slog"
	"slices"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Exposure describes unprotected columns that may hold protected values, a column
// rule that matches no table, or a rule that other tables inherit.
type Exposure struct {
	Sink    string // "" for a rule of the destination
	Message string
	Fix     string

	Unmatched string // the rule's table pattern
	Expected  bool   // it needs no operator
	Inherited bool
}

// Problem returns the message with its sink.
func (x Exposure) Problem() string {
	if x.Sink == "" {
		return x.Message
	}
	return "sink " + x.Sink + ": " + x.Message
}

// Log warns about x, unless the logger has done so before.
func (x Exposure) Log(log *slog.Logger) {
	if x.Unmatched != "" {
		logonce.Warn(log, "column rule matches no captured table", "sink", x.Sink, "table", x.Unmatched, "hint", "correct the pattern, unless the table will be created later")
	} else {
		logonce.Warn(log, "column may hold protected values", "sink", x.Sink, "finding", x.Message, "hint", x.Fix)
	}
}

const unmatchedFix = "correct the pattern, or set if_exists: true until the table is created"

// ExposureSearch compares the column rules of a destination and its sinks with
// the source's tables. It is not safe for concurrent use.
type ExposureSearch struct{ scopes []exposureScope }

type exposureScope struct {
	sink       string
	publishes  func(tablename.Ref) bool
	exclusions transform.Exclusions
	*transform.Exposures
}

// NewExposureSearch skips invalid rules, which stop their sink or destination.
func NewExposureSearch(cfg *config.Config, d *config.Destination) *ExposureSearch {
	x := &ExposureSearch{}
	hasTable := func(f transform.FilterRule) bool { return f.Table != "" }
	add := func(sink string, tables []string, r transform.Rules) {
		if p, err := transform.Compile(r); err == nil && (len(r.Columns) > 0 || slices.ContainsFunc(r.Filters, hasTable)) {
			x.scopes = append(x.scopes, exposureScope{sink, MatchTables(tables), transform.NewExclusions(d.Tables, tables), p.Exposures()})
		}
	}
	add("", nil, transform.Rules{Columns: capturedColumns(d), Line: DestinationLines(cfg, d)})
	for i := range d.Sinks {
		s := &d.Sinks[i]
		r := rules(d, s)
		r.Line = SinkLines(cfg, d, s)
		add(s.Name, PublishedTables(d, s), r)
	}
	return x
}

// Run examines the given tables and databases, or without any all captured tables. Its result
// also covers the tables of earlier runs. After an error, the next run must examine all.
func (x *ExposureSearch) Run(ctx context.Context, source Source, tables []tablename.Ref) (found []Exposure, err error) {
	if len(x.scopes) == 0 {
		return nil, nil
	}
	changed := map[tablename.Name]bool{}
	for _, t := range tables {
		changed[t.Name] = true
	}
	for _, s := range x.scopes {
		s.Forget(func(n tablename.Name) bool {
			return len(tables) == 0 || changed[n] || changed[tablename.Name{Schema: n.Schema}]
		})
	}
	err = source.Outlines(ctx, tables, func(o connector.Outline) {
		for _, s := range x.scopes {
			selected := s.publishes(o.Table.Ref())
			s.Add(o.Table, selected && s.exclusions.Hold(o.Table) == nil)
		}
	})
	if err != nil {
		return nil, err
	}
	for _, s := range x.scopes {
		s.Unmatched(func(pattern, message string, expected bool) {
			found = append(found, Exposure{Sink: s.sink, Message: message, Fix: unmatchedFix, Unmatched: pattern, Expected: expected})
		})
		for _, message := range s.Findings() {
			found = append(found, Exposure{Sink: s.sink, Message: message, Fix: transform.ExposureFix})
		}
		s.Inheritances(func(message, fix string) {
			found = append(found, Exposure{Sink: s.sink, Message: message, Fix: fix, Inherited: true})
		})
	}
	return found, nil
}

// LogUnmatched warns about the rules that match no table. It serves commands that end soon.
func (x *ExposureSearch) LogUnmatched(ctx context.Context, source Source, log *slog.Logger) error {
	found, err := x.Run(ctx, source, nil)
	for _, e := range found {
		if e.Unmatched != "" {
			e.Log(log)
		}
	}
	return err
}
