package admin

import (
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// RuleWarning says why a column rule may fail to protect its data. It does not affect health.
type RuleWarning struct {
	Reason string `json:"reason"`
	Text   string `json:"text"` // with the fix
}

// The reasons of a [RuleWarning].
const (
	RuleUnmatched = "unmatched"      // a rule matches no captured table
	RuleBypassed  = "unprotected"    // a column without a rule may hold protected values
	RulesDiffer   = "nodes_disagree" // live nodes have different column rules
)

func observeRuleWarnings(o metric.Observer, gauge metric.Int64Observable, d *Destination) {
	counts := map[string]int64{RuleUnmatched: 0, RuleBypassed: 0, RulesDiffer: 0}
	for _, w := range d.RuleWarnings {
		counts[w.Reason]++
	}
	for reason, n := range counts {
		o.ObserveInt64(gauge, n, metric.WithAttributes(attribute.String("destination", d.Name), attribute.String("reason", reason)))
	}
}
