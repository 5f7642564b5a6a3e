package check

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/cluster"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/server"
)

// accessSilence is how long a source or broker may be silent before it counts as unusable.
const accessSilence = 30 * time.Second

// Access returns the errors that keep this process from using a destination's source and
// sinks, with their messages.
func Access(ctx context.Context, cfg *config.Config, d *config.Destination) map[cluster.Problem]string {
	c := &checker{cfg: cfg, log: slog.New(slog.DiscardHandler), server: server.New(server.Options{})}
	defer func() { _ = c.server.Stop(context.WithoutCancel(ctx)) }() // it has no cursors to save
	source, err := factory.NewSource(d, factory.SourceState{}, c.log)
	if !c.failed(err) {
		c.sourceAccess(ctx, source)
		for i := range d.Sinks {
			c.section = d.Sinks[i].Name
			c.sinkAccess(ctx, d, &d.Sinks[i], source)
		}
	}
	problems := map[cluster.Problem]string{}
	for _, f := range c.findings {
		if f.Severity == SeverityError {
			problems[cluster.Problem{Sink: f.Section, Code: f.Code}] = f.Summary()
		}
	}
	return problems
}

func (c *checker) sourceAccess(ctx context.Context, source *connector.Connector) {
	ctx, cancel := silence.Limit(ctx, accessSilence)
	defer cancel()
	c.add(source.Check(ctx)...)
}

func (c *checker) sinkAccess(ctx context.Context, d *config.Destination, s *config.Sink, source *connector.Connector) {
	if s.File != nil {
		c.failed(fileAccess(s.File.Path))
		return
	}
	ctx, cancel := silence.Limit(ctx, accessSilence)
	defer cancel()
	env := c.sinkEnv(d.Name)
	p, err := factory.NewPublisher(c.cfg, d, s, c.server.Client(state.SinkID(d.Name, s.Name)), source, env)
	if c.failed(err) {
		return
	}
	defer func() { _ = p.Sink.Close(ctx) }() // it has published nothing
	c.checkBroker(ctx, p.Sink, nil)
	if s.Codec != "avro" {
		return
	}
	if registry, err := factory.NewRegistry(s); !c.failed(err) && registry != nil {
		c.failed(withinRateLimit(ctx, func() error { return registry.Ping(ctx) }))
	}
}

// fileAccess does not open the file, because its lock would fail a concurrent takeover.
func fileAccess(path string) error {
	if path == "-" {
		return nil
	}
	err := unix.Access(path, unix.W_OK)
	if os.IsNotExist(err) {
		err = unix.Access(filepath.Dir(path), unix.W_OK)
	}
	if err != nil {
		return errcode.FileOpenFailed.Errorf("cannot write %s: %w", path, err)
	}
	return nil
}
