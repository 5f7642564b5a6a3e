package cascade

import (
	"cmp"
	"fmt"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/catalog"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Reach implements binlog.Options.Reach. account is the grantee of a missing privilege.
func Reach(src Source, account string, w binlog.Write) (reach binlog.Reach, err error) {
	table := w.Table
	err = src.Catalog.WithSession(func(s *source.SQLSession) (err error) {
		if w.Deletes || w.Updates {
			if reach, err = reachOfKeys(src, s, account, table, w); err != nil || reach.Reason != "" {
				return err
			}
		}
		kind, err := src.Catalog.KindOf(s, table)
		switch {
		case kind == catalog.Triggered:
			reach.Reason = "that table has a trigger"
		case w.Plain:
		case kind == catalog.View:
			reach.Reason = "that is a view"
		case kind == catalog.Dropped:
			reach.Reason = "that table no longer exists, so its triggers are unknown"
		case kind == catalog.Hidden:
			reach.Reason = "the account needs the TRIGGER privilege to see whether that table has triggers"
			reach.Grant = grant("TRIGGER", table, account)
		}
		return err
	})
	return reach, err
}

func reachOfKeys(src Source, s *source.SQLSession, account string, table tablename.Name, w binlog.Write) (reach binlog.Reach, err error) {
	src.Denied = func(_ *source.SQLSession, d Denial) {
		if d.IsParent && d.Table != table { // the keys of the table itself lead to its parents
			reach.Reason = fmt.Sprintf("a cascade may pass through %s, which the account cannot read", d.Table)
			reach.Grant = d.Grant(account)
		}
	}
	var g Graph
	if err := g.refresh(src, s); err != nil {
		return reach, err
	}
	if err := cmp.Or(g.resolve(src, s, []tablename.Name{table}), g.failure()); err != nil {
		return reach, err
	}
	var children []event.Drift
	effects := g.effects(src, table)
	if w.Deletes {
		children = effects.OnDelete
	}
	if w.Updates && len(effects.OnUpdate) > 0 {
		children = effects.OnUpdate[0].Drift
	}
	if len(children) > 0 {
		reach = binlog.Reach{Reason: "a foreign key cascades from there to " + children[0].Schema + "." + children[0].Table}
	}
	return reach, nil
}

func grant(privilege string, table tablename.Name, account string) string {
	return "GRANT " + privilege + " ON " + table.Quoted() + " TO " + account
}
