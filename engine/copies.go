package engine

import (
	"context"
	"math"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
)

// heldBackFromClients is server.DestinationOptions.HeldBack. Sinks decide for themselves,
// because a replay must select the rows that the saved settings did (I5).
func (p *pipeline) heldBackFromClients() func(meta.Identity, *event.Table) bool {
	holdOf := factory.ClientHolds(p.Config)
	if holdOf == nil {
		return nil
	}
	return func(id meta.Identity, t *event.Table) bool {
		if strings.HasPrefix(id.Client, state.SinkPrefix) {
			return false
		}
		hold := holdOf(t)
		if hold != nil {
			logonce.Warn(p.engine.log, "table is held back from clients", "destination", id.Destination, "table", t.FullName(), "reason", hold.Reason, "hint", hold.Fix)
		}
		return hold != nil
	}
}

// heldBackFromAll is connector.Env.HeldBack. It also matches the work tables that nobody publishes.
func (p *pipeline) heldBackFromAll(clients []string) func(tablename.Ref) bool {
	d := p.currentConfig()
	var recipients []*factory.Selection
	copies := tablefilter.NewCopies(nil, nil)
	for i := range d.Sinks {
		if len(clients) == 0 || slices.Contains(clients, state.SinkPrefix+d.Sinks[i].Name) {
			recipients = append(recipients, factory.NewSelection(d, &d.Sinks[i], p.History))
		}
	}
	forAnyClient := len(clients) == 0 && !p.SinksOnly
	if forAnyClient || len(recipients) < len(clients) {
		recipients = append(recipients, factory.NewSelection(d, new(config.Sink), p.History))
	}
	return func(t tablename.Ref) bool {
		holds := func(s *factory.Selection) bool { return s.Hold(t, nil) != nil }
		publishes := func(s *factory.Selection) bool { return s.Publishes(t) }
		withheld := slices.ContainsFunc(recipients, holds) || copies.Has(t)
		return withheld && !slices.ContainsFunc(recipients, publishes)
	}
}

// snapshotRecipients is connector.Env.Recipients.
func (p *pipeline) snapshotRecipients(ctx context.Context, r *snapshot.Request) (connector.RecipientsOf, error) {
	return p.current().SnapshotRecipients(ctx, r)
}

// awaitPublishedCopies stops a sink before its settings hold back a table that it has published.
// It must precede a replay, which already applies them.
func (r *sinkRunner) awaitPublishedCopies(ctx context.Context) error {
	p := r.pipeline
	settings := p.settings.Load()
	return r.throughOutages(ctx, "cannot list the copies of protected tables; retrying", func() error {
		return p.With(settings.Destination).CheckPublishedCopies(ctx, settings.global, r.cfg, func() ([]tablename.Ref, error) {
			return p.source.Tables(ctx, math.MaxInt32)
		})
	}, errcode.SinkRuleEscaped)
}
