package repair

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/toolcopy"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// splitRules returns [drift.Sink.Base] and [drift.Sink.Rules], and the column rules among those.
func splitRules(r bridge.Recipe, d *config.Destination, s *config.Sink) (base string, rules, columns []drift.Rule) {
	add := func(kind, tables string, rule any) {
		rules = append(rules, drift.Rule{Tables: tables, Hash: drift.Hash(kind, rule)})
	}
	hiding := r.Rules.WithoutKeep()
	for _, rule := range hiding.Columns {
		if rule.Hides() || rule.NoInherit {
			add("columns", rule.Table, rule)
		}
	}
	for _, rule := range hiding.Captured {
		add("captured", rule.Table, rule)
	}
	columns = rules
	for list, entries := range [][]transform.ColumnRule{r.Rules.Columns, r.Rules.Captured} {
		for _, rule := range entries {
			if rule.Reshapes() {
				add("published", rule.Table, []any{rule.Rename, rule.Compute, rule.IfExists})
			}
			if len(rule.Keep) > 0 {
				rules = append(rules, drift.Rule{Tables: rule.Table, Hash: drift.Hash(list, rule.Keep), Keeps: true})
			}
		}
	}
	for _, rule := range r.Rules.Routes {
		add("route", rule.Table, rule)
	}
	for _, rule := range r.Rules.Partitioning {
		add("partitioning", rule.Table, rule)
	}
	for _, rule := range r.Rules.Filters {
		add("filter", rule.Table, rule)
	}
	for _, rule := range r.KeyColumns {
		for _, tables := range rule.Tables {
			add("key", tables, rule)
		}
	}
	where := fillScope(d, s).Where
	for _, name := range slices.Sorted(maps.Keys(where)) {
		tables := ""
		if parts := strings.Split(name, "."); len(parts) == 2 {
			tables = tablefilter.Literal(tablename.Name{Schema: parts[0], Table: parts[1]})
		}
		add("where", tables, [2]string{name, where[name]})
	}
	r.Rules = transform.Rules{}
	r.KeyColumns = nil
	unconditional := *d
	unconditional.Snapshot.Where = nil
	return digest(r, &unconditional, s), rules, columns
}

// ruleMatcher returns [drift.Configured.MayApply]. Column rules follow renames and copies, and
// ignore letter case (I16). To be safe, it assumes that of all rules.
func ruleMatcher(ctx context.Context, history *schema.History) func(drift.Rule, drift.SinkTable) bool {
	lineageKnown := history.Load(ctx) == nil
	filters := map[string]*tablefilter.Filter{}
	return func(rule drift.Rule, t drift.SinkTable) bool {
		if !lineageKnown || rule.Tables == "" || strings.HasPrefix(rule.Tables, "!") {
			return true
		}
		if filters[rule.Tables] == nil {
			f, err := tablefilter.New([]string{rule.Tables})
			if err != nil {
				return true
			}
			filters[rule.Tables] = f.For(true)
		}
		matches := func(a event.Alias) bool {
			names := append(toolcopy.Originals(a.Table), a.Table)
			return slices.ContainsFunc(names, func(name string) bool { return filters[rule.Tables].Match(a.Schema, name) })
		}
		aliases := history.Lineage(t.TableName()).Aliases("")
		return matches(event.Alias{Schema: t.Schema, Table: t.Table}) || slices.ContainsFunc(aliases, matches)
	}
}
