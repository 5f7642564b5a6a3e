package engine

import (
	"context"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// ruleChanges returns the changes that may make a hidden column visible. Call it before the
// sinks save their new output settings.
func (p *pipeline) ruleChanges(cfg *settings) []factory.RuleChange {
	ctx, cancel := context.WithTimeout(p.soft, state.Timeout)
	defer cancel()
	changes, err := p.sinkRuleChanges(ctx, cfg)
	if err == nil && !p.SinksOnly {
		change := factory.NewRuleChange(cfg.Destination, nil, transform.Rules{})
		change.Before.Captured, err = p.SwapClientColumns(ctx, change.After.Captured)
		changes = append(changes, change)
	}
	if err != nil && !p.stopping() {
		p.Log.Warn("cannot compare the column rules with the previous ones", "destination", cfg.Name, "error", errcode.Line(err))
	}
	return slices.DeleteFunc(changes, func(c factory.RuleChange) bool { return !c.MayReveal() })
}

func (p *pipeline) sinkRuleChanges(ctx context.Context, cfg *settings) (changes []factory.RuleChange, err error) {
	saved, err := p.With(cfg.Destination).Load(ctx)
	if err != nil {
		return nil, err
	}
	for i := range cfg.Sinks {
		own := saved.Find(state.SinkPrefix + cfg.Sinks[i].Name)
		for _, sub := range saved.Subscriptions {
			renamed := own.IsNew() && sub.Role == state.Removed
			if sub == own || renamed {
				changes = append(changes, factory.NewRuleChange(cfg.Destination, &cfg.Sinks[i], sub.LastRules()))
			}
		}
	}
	return changes, nil
}

// logRevealed names the columns that have become visible. If the source cannot list them, it
// shows the rules instead, because the next start no longer knows the previous ones.
func (p *pipeline) logRevealed(changes []factory.RuleChange) {
	const hint = "if that is not intended, restore the column rule and reload"
	for _, c := range changes {
		log := p.engine.log.With("destination", p.Config.Name, "sink", c.Sink)
		err := c.Revealed(p.soft, p.source, func(table string, columns []string) {
			log.Warn("hidden columns are now visible", "table", table, "columns", strings.Join(columns, ", "), "hint", hint)
		})
		if err != nil {
			log.Warn("hidden columns may now be visible", "old", factory.RulesText(c.Before), "new", factory.RulesText(c.After), "error", errcode.Line(err), "hint", hint)
		}
	}
}
