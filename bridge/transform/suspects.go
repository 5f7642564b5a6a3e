package transform

import (
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// A protection without a table may have been meant for a table that appears after the start. For example,
// the file excludes shop.cards, and a migration creates shop.carts. Only that table is then held back.
//
// Whether shop.cards existed at the time cannot be seen later. So the schema history saves the
// protection's mark for shop.carts before its first row passes, and the functions below need only
// that mark and the rules. A replay therefore leaves out the same rows (I5). The hold ends when
// the file answers it, and not when shop.cards appears, because only an edit loads a table again.

// suspectLineage is an event.Lineage that has such marks, as that of the schema history does.
type suspectLineage interface{ SuspectedBy() []string }

func marksOf(t *event.Table) []string {
	if lineage, ok := t.Lineage.(suspectLineage); ok {
		return lineage.SuspectedBy()
	}
	return nil
}

// Holds reports whether x holds back t. A table without columns has all.
func (x *Protection) Holds(t *event.Table) bool {
	if !slices.Contains(marksOf(t), x.Mark) {
		return false
	}
	if x.hasRule == nil {
		return !x.accepts(t)
	}
	// A mark has no position, and earlier rows may be from before the table got those columns.
	resembles := len(t.Columns) == 0 || x.hasColumns(t) || tablefilter.NearMiss(x.Pattern, t.TableName())
	return resembles && !x.isProtected(t)
}

// holdSuspect returns nil unless a column rule or a filter may have been meant for t.
func (p *Program) holdSuspect(t *event.Table) *Hold {
	if len(marksOf(t)) == 0 {
		return nil
	}
	for _, x := range slices.Concat(p.protections(), p.capture.checked.protections()) {
		if x.Holds(t) {
			return &Hold{
				Reason: fmt.Sprintf("the rule for %s had no table, and may have been meant for this one", x.Pattern),
				Fix: fmt.Sprintf("write table: %q in that rule to protect this table, or add if_exists: true to publish it as it is",
					tablefilter.Literal(t.TableName())),
			}
		}
	}
	return nil
}

// holdSuspect returns nil unless an exclusion may have been meant for t, which the list must not name.
func (l tableList) holdSuspect(t *event.Table) *Hold {
	marks := marksOf(t)
	if len(marks) == 0 {
		return nil
	}
	for _, pattern := range l.excluded.Patterns() {
		if slices.Contains(marks, protectionID(pattern)) {
			name := tablefilter.Literal(t.TableName())
			return &Hold{
				Reason: fmt.Sprintf("the exclusion of %s had no captured table, and may have been meant for this one", pattern),
				Fix:    fmt.Sprintf("add %q to the end of the %s's tables to exclude it too, or %q to publish it", "!"+name, l.owner, name),
			}
		}
	}
	return nil
}
