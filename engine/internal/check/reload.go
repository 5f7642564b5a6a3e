package check

import (
	"cmp"
	"context"
	"log/slog"
	"strings"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/finding"
	"github.com/binlogmq/binlogmq/server"
)

// Update is the change of one destination in a reload.
type Update struct {
	Old, Next   *config.Destination // Old is nil for an added destination
	Whole       bool                // replacing single sinks is not enough
	ChangesSink func(name string) bool
}

// Warning is a finding of a reload that does not prevent it.
type Warning struct {
	Text      string
	Condition string // identifies what lasts from one reload to the next; "" for an effect of this one
}

// Reload builds everything that the updates restart, and unless force is set also
// checks it against the sources and brokers.
func Reload(ctx context.Context, cfg *config.Config, updates []*Update, force bool, opts Options) (warnings []Warning, _ error) {
	c := &checker{cfg: cfg, log: slog.New(slog.DiscardHandler), store: opts.State, drivers: opts.Drivers, server: server.New(server.Options{}), section: "configuration"}
	defer func() { _ = c.server.Stop(context.WithoutCancel(ctx)) }() // it has no cursors to save
	c.isLasting = map[int]bool{}
	c.sharedFiles()
	if !force && len(updates) > 0 {
		c.sharedPulsarTopics()
	}
	for _, u := range updates {
		if err := c.build(ctx, u.Next); err != nil {
			return nil, err
		}
		if c.update = u; !force {
			c.destination(ctx, u.Next)
		}
	}
	var problems []string
	for i, f := range c.findings {
		concernsServer := strings.Contains(f.Section, ": source ") && !strings.HasPrefix(f.Message, uncheckedPrefix)
		if f.Severity == SeverityError {
			problems = append(problems, errcode.Code(f.Code).Prefix(findingText(f)))
		} else if f.Severity == SeverityWarning && !concernsServer {
			warnings = append(warnings, reloadWarning(f, c.isLasting[i]))
		}
	}
	if len(problems) > 0 {
		return nil, errcode.ControlCheckFailed.Errorf("the new configuration does not work (if a server is only down, use --force):\n%s", strings.Join(problems, "\n"))
	}
	return warnings, ctx.Err()
}

func findingText(f Finding) string {
	text := finding.Heading(f.Section) + ": " + f.Summary()
	if !strings.Contains(text, f.Location) {
		text += " [" + f.Location + "]"
	}
	return errcode.Join(text, f.Fix)
}

func reloadWarning(f Finding, lasting bool) Warning {
	if !lasting {
		return Warning{Text: findingText(f)}
	}
	return Warning{Text: findingText(f), Condition: f.Section + ": " + cmp.Or(f.Brief, f.Message+": "+f.Location)}
}

// lasting runs steps whose findings do not depend on what a reload changes.
func (c *checker) lasting(steps func()) {
	first := len(c.findings)
	steps()
	for i := first; i < len(c.findings) && c.isLasting != nil; i++ {
		c.isLasting[i] = true
	}
}

// build returns the error that building the destination's pipeline would return.
func (c *checker) build(ctx context.Context, s *config.Destination) error {
	source, err := factory.NewSource(s, factory.SourceState{}, c.log)
	env := c.sinkEnv(s.Name)
	env.Drivers = c.drivers
	for i := 0; err == nil && i < len(s.Sinks); i++ {
		sink := &s.Sinks[i]
		defer factory.OutputCleanup(sink)()
		var p *factory.Publisher
		if p, err = factory.NewPublisher(c.cfg, s, sink, c.server.Client(state.SinkID(s.Name, sink.Name)), source, env); err == nil {
			err = p.Sink.Close(ctx)
		} else if factory.OutputInUse(err) {
			_, err = factory.NewPreviewer(c.cfg, s, sink, bridge.AutoKeys, nil)
		}
	}
	return err
}
