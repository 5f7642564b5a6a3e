package engine

import (
	"context"
	"errors"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/removal"
)

// guardRemovals is connector.Env.GuardRemovals.
func (p *pipeline) guardRemovals(ctx context.Context, client string, deletes *event.Event, compared [][2]int64) (removal.Guard, error) {
	host := repairHost{p, p.source}
	cfg, d := host.Settings()
	for _, r := range p.sinks() {
		if r.client.Identity().Client != client {
			continue
		}
		running := verify.RunningSink{Config: cfg, Destination: d, Settings: r.cfg, Store: p.Store, Drift: p.Drifts, Broker: r.publisher.Load().Sink}
		running.Acknowledged = func() event.Cursor { return host.Acknowledged(r.cfg.Name) }
		running.Cursor = p.engine.server.Cursor
		return running.NewGuard(ctx, deletes, compared)
	}
	return nil, errors.New("the sink is not running")
}

// driftRecorder returns the sink's recorder. With auto_repair, it also asks for the deletes of shared keys.
func (r *sinkRunner) driftRecorder() event.DriftRecorder {
	p := r.pipeline
	recorder := p.driftRecorder(r.cfg.Name)
	if !r.mirrors() {
		return recorder
	}
	merges := &verify.Merges{Sink: r.cfg.Name, Drift: p.Drifts, NewPreviewer: func() (*encode.Previewer, error) {
		s := p.settings.Load()
		return factory.NewPreviewer(s.global, s.Destination, r.cfg, bridge.UniqueKeys, nil)
	}}
	return struct {
		*state.DriftRecorder
		encode.Merges
	}{recorder, merges}
}
