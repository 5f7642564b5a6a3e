package factory

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
)

// RuleChange is a change of the column rules of a sink, or of those for clients.
type RuleChange struct {
	Sink          string // "" for clients
	Before, After transform.Rules

	tables []string
}

// NewRuleChange returns the change to the rules of a sink, or for nil to those of the destination.
func NewRuleChange(d *config.Destination, s *config.Sink, before transform.Rules) RuleChange {
	if s == nil {
		s = new(config.Sink)
	}
	return RuleChange{Sink: s.Name, Before: columnRules(before), After: columnRules(rules(d, s)), tables: PublishedTables(d, s)}
}

func columnRules(r transform.Rules) transform.Rules {
	columns := slices.Clone(r.Columns)
	for i := range columns {
		columns[i].SecretCheck = "" // only saved rules have it
	}
	return transform.Rules{Captured: r.Captured, Columns: columns}
}

// RulesText shows rules without their secrets.
func RulesText(r transform.Rules) string {
	text, _ := json.Marshal(r) // plain data
	return string(text)
}

// MayReveal is false if no column can have become visible.
func (c RuleChange) MayReveal() bool {
	return !c.Before.IsZero() && RulesText(c.Before) != RulesText(c.After)
}

// Revealed calls found for each published table that has newly visible columns.
func (c RuleChange) Revealed(ctx context.Context, source Source, found func(table string, columns []string)) error {
	before, beforeErr := transform.Compile(c.Before)
	after, afterErr := transform.Compile(c.After)
	if err := errors.Join(beforeErr, afterErr); err != nil {
		return err
	}
	publishes := MatchTables(c.tables)
	return source.Outlines(ctx, nil, func(o connector.Outline) {
		t := o.Table
		columns := after.Revealed(before, t)
		if len(columns) > 0 && publishes(t.Ref()) {
			found(t.FullName(), columns)
		}
	})
}
