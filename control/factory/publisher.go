package factory

import (
	"context"
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/sink"
)

// Publisher is a configured sink together with the bridge that feeds it.
type Publisher struct {
	Config *config.Sink
	Sink   sink.Sink
	Bridge *bridge.Bridge
}

// NewPublisher builds a sink and its bridge. The caller closes the sink.
func NewPublisher(cfg *config.Config, d *config.Destination, s *config.Sink, client bridge.Client, source Source, env SinkEnv) (*Publisher, error) {
	env.listTopics = cacheUntilDDL(env.Statements, func(ctx context.Context) ([]string, error) {
		return ListTopics(ctx, cfg, d, s, source)
	})
	out, err := NewSink(s, env)
	if err != nil {
		return nil, err
	}
	o, err := BridgeOptions(d, s, client, out, cfg.StopTimeout.Value(), env.Logger)
	if err != nil {
		return nil, errors.Join(err, out.Close(context.Background()))
	}
	o.Owner, o.SourceEnd, o.StopWithSource = env.Owner, source.End, true
	o.Tracer, o.Confirmed, o.Drift, o.Budget = env.Tracer, env.Confirmed, env.Drift, env.Budget
	o.SnapshotEnd = env.SnapshotEnd
	o.FindRenames = env.FindRenames
	o.BeforeFirstRun = env.BeforeFirstRun
	o.Rules.Line = SinkLines(cfg, d, s)
	o.Heartbeat = Heartbeat(s, source, env)
	o.Ownership = Ownership(out)
	o.Deployment = SavedDeployment(cfg, s)
	o.Identity = identityOptions(d, client, source)
	o.Identity.DetectRollback = cfg.Meta.MySQL != nil
	o.Identity.HasNewTopics = func(ctx context.Context) bool { return hasNewTopics(ctx, o.Ownership, env.listTopics) }
	o.Identity.RenameFix = renameFix(d, s)
	b, err := bridge.New(o)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("pipeline %s, sink %s: %w", d.Name, s.Name, err), out.Close(context.Background()))
	}
	return &Publisher{Config: s, Sink: out, Bridge: b}, nil
}
