package recovery

import (
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// repairAbility says what a comparison with the tables can do for a subscription.
type repairAbility struct {
	rows      bool // it can publish missing and stale rows
	deletes   bool // it can also remove the keys of deleted rows
	automatic bool
}

func (c *chooser) ability(s *subscription) repairAbility {
	sinks := c.p.settings.Sinks
	i := slices.IndexFunc(sinks, func(sink config.Sink) bool { return sink.Name == s.Name() })
	if i < 0 || sinks[i].File != nil {
		return repairAbility{}
	}
	sink := &sinks[i]
	if (sink.Key == "table" || sink.Key == "none") && len(sink.KeyColumns) == 0 {
		return repairAbility{}
	}
	return repairAbility{rows: true, deletes: sink.Pulsar != nil || c.p.output(s).Exact, automatic: sink.AutoRepair != nil}
}

// names lists the subscriptions with an ability.
func (c *chooser) names(subs []*subscription, has func(repairAbility) bool) string {
	var names []string
	for _, s := range subs {
		if has(c.ability(s)) {
			names = append(names, s.Name())
		}
	}
	return strings.Join(names, ", ")
}

// afterGap says what repairs the changes that a choice skips, to append to its summary.
func (c *chooser) afterGap(subs []*subscription) (text string) {
	if names := c.names(subs, func(a repairAbility) bool { return a.automatic }); names != "" {
		text += "; auto_repair then repairs the missed rows for " + names + ", or reports why it cannot"
	}
	for _, s := range subs {
		if a := c.ability(s); a.rows && !a.automatic {
			text += "; then repair the missed rows with `" + c.command("verify", "--sink", s.Name()) + " --repair --delete-extra --strict`"
		}
	}
	return text + c.keptDeletes(subs)
}

// afterSnapshot says what becomes of deleted rows, which a snapshot does not show.
func (c *chooser) afterSnapshot(subs []*subscription) (text string) {
	if names := c.names(subs, func(a repairAbility) bool { return a.deletes }); names != "" {
		text = "; for " + names + ", a comparison then removes deleted rows, or reports why it cannot"
	}
	return text + c.keptDeletes(subs)
}

func (c *chooser) keptDeletes(subs []*subscription) string {
	if names := c.names(subs, func(a repairAbility) bool { return !a.deletes }); names != "" {
		return "; missed deletes never reach " + names
	}
	return ""
}

// command returns a command for this destination, limited by one more flag.
func (c *chooser) command(name, flag, value string) string {
	d := c.p.settings
	return errcode.Command(name, d.Path, "--destination", d.Name, flag, value)
}
