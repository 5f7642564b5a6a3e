package operator

import (
	"context"
	"errors"

	"github.com/binlogmq/binlogmq/app/recipe"
	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/value/keyform"
)

// Recipe writes the recipe for a mirror's current tables. The warnings are also valid with an error.
func (o *Operator) Recipe(ctx context.Context, d *config.Destination, target recipe.Target, request recipe.Request, selection *tablefilter.Filter) (r recipe.Recipe, err error) {
	write := func(ctx context.Context) ([]*recipe.Source, error) {
		sources, err := o.recipeSources(ctx, d, request.Sink, selection)
		if err == nil {
			r, err = target.Write(request, sources)
		}
		return r.Sources, err
	}
	if request.Wait > 0 {
		if err := o.awaitRepairs(ctx, request, write); err != nil {
			return r, err
		}
	}
	// The tables may have changed during the wait. The notices then name them.
	sources, err := write(ctx)
	if err == nil {
		r.Warnings = append(r.Warnings, o.repairNotices(ctx, d, request, sources)...)
	}
	return r, err
}

// recipeSources returns the layout of each table that a sink publishes. It reads no rows, and
// connects to no broker.
func (o *Operator) recipeSources(ctx context.Context, d *config.Destination, s *config.Sink, selection *tablefilter.Filter) (sources []recipe.Source, err error) {
	rule := bridge.KeyRule(s.KeyRule)
	var keyForms keyform.Set
	_, err = o.inspect(ctx, func(ctx context.Context, store state.Store) error {
		saved, err := state.LoadSinkState(ctx, store, state.SinkID(d.Name, s.Name))
		rule = rule.For(saved)
		if saved != nil {
			keyForms = saved.KeyForms
		}
		return err
	})
	if err != nil {
		o.Log.Warn("cannot read the saved state", "error", err, "hint", "keys are chosen as in a new sink")
	}
	previewer, err := factory.NewPreviewer(o.Config, d, s, rule, nil)
	if err != nil {
		return nil, err
	}
	previewer.KeyForms = keyForms
	previewer.EarlierFilters = o.earlierFilters(ctx, d, s)
	source, tables, err := o.publishedTables(ctx, d, s, nil)
	if err != nil {
		return nil, err
	}
	err = source.Describe(ctx, tables, func(t connector.Description) {
		next := recipe.Source{Name: t.Name, Selected: selection.MatchRef(t.Ref), UniqueKeys: t.UniqueKeys, Err: t.Err}
		if t.Err == nil {
			next.Layout, next.Err = previewer.MessageLayout(ctx, t.Definition)
			next.Err = withoutStop(next.Err)
		}
		sources = append(sources, next)
	})
	return sources, err
}

// withoutStop returns the cause and the remedy of an error that would stop a sink, since none has stopped.
func withoutStop(err error) error {
	stop, ok := errors.AsType[*encode.StopError](err)
	if !ok {
		return err
	}
	return errcode.Errorf("%w", stop.Err).WithFix(stop.Fix)
}
