package check

import (
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

// addedProtection warns that the column rules that a reload adds do not reach published messages.
func (c *sinkCheck) addedProtection() {
	s := c.sink
	if c.update == nil || c.update.Old == nil {
		return
	}
	old := c.update.Old
	oldSink := old.FindSink(s.Name)
	if oldSink == nil {
		return
	}
	before := columnRules(old, oldSink)
	var tables []string
	for _, rule := range columnRules(c.Config, s) {
		if rule.Hides() && !slices.Contains(tables, rule.Table) && !slices.ContainsFunc(before, func(b config.ColumnRule) bool { return hidesAsMuch(&b, &rule) }) {
			tables = append(tables, rule.Table)
		}
	}
	if len(tables) == 0 {
		return
	}
	fix := "replace each row's last message with: " + state.SnapshotCommand(c.cfg.Path(), c.Config.Name, s.Name, tables)
	if s.Mirror && s.AutoRepair != nil && s.AutoRepair.AfterAlter {
		fix = "the mirror publishes the rows again; only if a table does not become equal, " + fix
	}
	c.warn(fmt.Sprintf("published messages of %s keep the clear values that the new column rules hide, until compaction or retention removes them", listNames(tables)),
		fix)
}

// columnRules returns the rules of a sink and of its destination.
func columnRules(d *config.Destination, s *config.Sink) []config.ColumnRule {
	rules := slices.Clone(s.Columns)
	for _, r := range d.Columns {
		rules = append(rules, config.ColumnRule{Table: r.Table, Include: r.Include, Exclude: r.Exclude})
	}
	return rules
}

// hidesAsMuch reports whether old hid everything that next hides.
func hidesAsMuch(old, next *config.ColumnRule) bool {
	hidden := slices.Concat(old.Exclude, old.Mask, old.Hash)
	for column, length := range next.Truncate {
		if was, cut := old.Truncate[column]; (!cut || was > length) && !slices.Contains(hidden, column) {
			return false
		}
	}
	widensInclude := len(old.Include) > 0 && lists.ContainsAll(next.Include, old.Include)
	includesAsMuch := len(next.Include) == 0 || widensInclude
	return old.Table == next.Table && includesAsMuch && lists.ContainsAll(hidden, slices.Concat(next.Exclude, next.Mask, next.Hash))
}
