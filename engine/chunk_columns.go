package engine

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
)

// neededColumns is connector.Env.NeededColumns. Canal clients and embedded subscribers
// have no column rules, so they need all columns.
func (p *pipeline) neededColumns(ctx context.Context, clients []string, t *event.Table) ([]bool, error) {
	recipients := slices.DeleteFunc(slices.Clone(p.sinks()), func(r *sinkRunner) bool {
		return len(clients) > 0 && !slices.Contains(clients, r.client.Identity().Client)
	})
	onlySinks := len(recipients) == len(clients) || p.SinksOnly
	if !onlySinks || len(recipients) == 0 {
		return nil, nil
	}
	needed := make([]bool, len(t.Columns))
	need := func(columns []int) {
		for _, i := range columns {
			needed[i] = true
		}
	}
	need(t.WithUniqueKey().Key)
	for _, r := range recipients {
		need(r.publisher.Load().Bridge.ColumnsUsed(t))
	}
	for _, r := range recipients {
		if r.recovered.Load() || !slices.Contains(needed, false) {
			continue
		}
		// The sink may yet replay this chunk under its saved settings.
		saved, err := p.SinkState(ctx, r.cfg)
		if err != nil {
			return nil, err
		}
		if previous := state.LastRecipe(saved); previous != nil && !saved.Clean {
			need((*encode.Settings)(previous).ColumnsReplayed(t))
		}
	}
	return needed, nil
}
