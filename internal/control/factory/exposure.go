package factory

import (
	"context"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/internal/shape/transform"
)

// ExposureFix goes with an [Exposure].
const ExposureFix = transform.ExposureFix

// Exposure describes unprotected columns that may hold protected values.
type Exposure struct {
	Sink    string // "" for a rule of the destination
	Message string
}

// ExposureSearch compares the column rules of a destination and its sinks with
// the source's tables. It is not safe for concurrent use.
type ExposureSearch struct{ scopes []exposureScope }

type exposureScope struct {
	sink      string
	publishes func(connector.TableName) bool
	*transform.Exposures
}

// NewExposureSearch skips invalid rules, which stop their sink or destination.
func NewExposureSearch(cfg *config.Config, d *config.Destination) *ExposureSearch {
	x := &ExposureSearch{}
	add := func(sink string, tables []string, r transform.Rules) {
		if p, err := transform.Compile(r); err == nil && len(r.Columns) > 0 {
			x.scopes = append(x.scopes, exposureScope{sink, MatchTables(tables), p.Exposures()})
		}
	}
	add("", nil, transform.Rules{Columns: capturedColumns(d), Line: DestinationLines(cfg, d)})
	for i := range d.Sinks {
		s := &d.Sinks[i]
		r := rules(d, s)
		r.Line = SinkLines(cfg, d, s)
		add(s.Name, s.Tables, r)
	}
	return x
}

// Run examines the given tables, or without any all captured tables. It remembers
// the protected columns that earlier runs found.
func (x *ExposureSearch) Run(ctx context.Context, source Source, tables []connector.TableName) (found []Exposure, err error) {
	if len(x.scopes) == 0 {
		return nil, nil
	}
	err = source.Outlines(ctx, tables, func(o connector.Outline) {
		for _, s := range x.scopes {
			s.Add(o.Table, o.Inputs, s.publishes(connector.TableName{Schema: o.Table.Schema, Table: o.Table.Name, Caseless: o.Table.Caseless}))
		}
	})
	for _, s := range x.scopes {
		for _, message := range s.Findings() {
			found = append(found, Exposure{s.sink, message})
		}
	}
	return found, err
}
