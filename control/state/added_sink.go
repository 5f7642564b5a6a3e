package state

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
)

// firstSinkID is the entry of [Matched] for a sink of a destination's first start. Such a sink may
// run long after the others, as when its broker is down, but it was written together with them.
func firstSinkID(name string) string { return "first sink " + name }

// comparesSinks reports whether one sink may hide a column that another publishes.
func comparesSinks(d *config.Destination) bool {
	return len(d.Sinks) > 1 && slices.ContainsFunc(d.Sinks, func(s config.Sink) bool { return len(s.Columns) > 0 })
}

// sinksThatRan returns the configured sinks that have saved output settings.
func (d *Destination) sinksThatRan(ctx context.Context) (ran []*config.Sink, _ error) {
	for i := range d.Config.Sinks {
		s := &d.Config.Sinks[i]
		saved, err := d.SinkState(ctx, s)
		if err != nil {
			return nil, err
		}
		if LastRecipe(saved) != nil {
			ran = append(ran, s)
		}
	}
	return ran, nil
}

// NoteFirstSinks records the sinks of a destination in which none has run. Call it before any starts.
func (d *Destination) NoteFirstSinks(ctx context.Context, load func() (*Matched, error)) error {
	if !comparesSinks(d.Config) {
		return nil
	}
	ran, err := d.sinksThatRan(ctx)
	if err != nil || len(ran) > 0 {
		return err
	}
	matched, err := load()
	if err != nil {
		return err
	}
	var ids []string
	for _, s := range d.Config.Sinks {
		ids = append(ids, firstSinkID(s.Name))
	}
	matched.Add(ctx, ids...)
	return nil
}

// CheckAddedSink is [factory.AddedSink.Check] for a sink that has never run. Call it for no other.
func (d *Destination) CheckAddedSink(ctx context.Context, source factory.Source, s *config.Sink, load func() (*Matched, error), maxTables int) error {
	if !comparesSinks(d.Config) {
		return nil
	}
	matched, err := load()
	if err != nil || matched.Has(firstSinkID(s.Name)) {
		return err
	}
	others, err := d.sinksThatRan(ctx)
	if err != nil || len(others) == 0 {
		return err
	}
	return factory.AddedSink{Destination: d.Config, Sink: s, Others: others, History: d.History}.Check(ctx, source, maxTables)
}
