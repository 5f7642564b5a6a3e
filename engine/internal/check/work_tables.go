package check

import (
	"slices"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// omittedCopies names the tables that a sink takes for a migration tool's. It removes them from
// c.tables, so that later steps ask for no topic or rule for those.
func (c *sinkCheck) omittedCopies() {
	omits := factory.OmittedCopies(c.Config, c.sink)
	for _, t := range c.tables {
		if omits(t.Ref) {
			c.warn(tablefilter.CopyWarning+": "+t.String(), tablefilter.CopyFix(t.Name))
		}
	}
	c.tables = slices.DeleteFunc(slices.Clone(c.tables), func(t connector.CapturedTable) bool { return omits(t.Ref) })
}
