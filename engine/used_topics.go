package engine

import (
	"context"
	"time"

	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
)

// A first snapshot must not be published among another tool's messages. There are two moments to find those.
//
// A destination without cursors looks before it saves any, because a cursor would override the start
// that the operator sets next: the old tool's position. A broker that is down must not hold up the
// other sinks then (I14: sinks are independent). So its sink looks before it first publishes, as an added sink does.

// usedTopicsPatience limits the broker's silence at the second of these moments.
const usedTopicsPatience = time.Minute

// findUsedTopic returns the stop for a topic with another tool's messages, or else why that is unknown.
func (r *sinkRunner) findUsedTopic(ctx context.Context, patience time.Duration) (stop, unknown error) {
	if r.cfg.AllowUsedTopics || r.cfg.File != nil || r.topicsUnused.Load() {
		return nil, nil
	}
	defer stuck.Wait(ctx).End() // for the broker, about any number of topics
	ctx, cancel := silence.Limit(ctx, patience)
	defer cancel()
	topics, err := factory.TableTopics(ctx, r.replayer.Global, r.replayer.Config, r.cfg, r.pipeline.source)
	if err != nil {
		return nil, err
	}
	used, err := factory.FindUsedTopic(ctx, r.publisher.Load().Sink, topics)
	if used != "" {
		return factory.UsedTopicStop(r.pipeline.Config.Name, r.cfg.Name, used), nil
	}
	r.topicsUnused.Store(err == nil)
	return nil, err
}

// refuseUsedTopics is bridge.Options.BeforeFirstRun.
func (r *sinkRunner) refuseUsedTopics(ctx context.Context) error {
	if !r.pipeline.With(r.replayer.Config).AwaitsInitialSnapshot(r.cfg) {
		return nil
	}
	stop, unknown := r.findUsedTopic(ctx, usedTopicsPatience)
	if unknown == nil {
		return stop
	}
	if ctx.Err() == nil {
		r.log.Warn("cannot check whether another tool writes the topics", "error", errcode.Line(unknown))
	}
	return ctx.Err()
}
