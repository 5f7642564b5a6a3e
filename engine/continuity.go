package engine

import (
	"context"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// resumeProofs must precede recovery, which moves the cursors to the current server.
func (p *pipeline) resumeProofs(ctx context.Context) error {
	if !slices.ContainsFunc(p.sinks(), (*sinkRunner).mirrors) {
		return nil
	}
	saved, err := p.executor.Load(ctx)
	if err != nil {
		return err
	}
	for _, r := range p.sinks() {
		input := recovery.Resumption(saved.Find(r.client.Identity().Client), p.Drifts.Sink(r.cfg.Name).Server)
		if r.mirrors() && input != nil {
			p.reportDrift(input)
		}
	}
	return p.Drifts.Save(ctx)
}

// trackServer voids the proofs that rest on another source server than this pipeline's.
func (p *pipeline) trackServer(s *settings) {
	for i := range s.Sinks {
		if sink := &s.Sinks[i]; sink.AutoRepair != nil && sink.File == nil {
			p.reportDrift(drift.ServerObserved{Sink: sink.Name, Server: p.startup.end.Load().ServerUUID})
		}
	}
}

// readsOtherServer reports whether the reader has reconnected to a server that a sink's proofs do
// not rest on. The stream itself shows that only with the new server's first transaction.
func (p *pipeline) readsOtherServer(r *sinkRunner) bool {
	if !r.mirrors() {
		return false
	}
	proven := p.Drifts.Sink(r.cfg.Name).Server
	read := p.source.Status().ServerUUID
	return proven != "" && read != "" && read != proven
}

// watchServer restarts the pipeline after such a reconnect. Comparisons follow the cursors, so
// they would keep reading the former server.
func (p *pipeline) watchServer() {
	for retry.Sleep(p.soft, time.Second) == nil {
		if slices.ContainsFunc(p.sinks(), p.readsOtherServer) {
			p.stop(&restart{error: event.ErrAnotherServer})
		}
	}
}

func (p *pipeline) reportDrift(input drift.Input) {
	p.Drifts.Report(p.Log, p.engine.cfg.Path(), p.currentConfig(), input)
}
