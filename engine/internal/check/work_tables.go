package check

import (
	"slices"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// omittedCopies names the tables that a sink takes for a migration tool's.
func (c *checker) omittedCopies(d *config.Destination, s *config.Sink, tables []connector.CapturedTable) {
	omits := factory.OmittedCopies(d, s)
	for _, t := range tables {
		if omits(t.Ref) {
			c.warn(tablefilter.CopyWarning+": "+t.String(), tablefilter.CopyFix(t.Name))
		}
	}
}

// withoutCopies returns the other tables, so that later steps ask for no topic or rule for those.
func withoutCopies(d *config.Destination, s *config.Sink, tables []connector.CapturedTable) []connector.CapturedTable {
	omits := factory.OmittedCopies(d, s)
	return slices.DeleteFunc(slices.Clone(tables), func(t connector.CapturedTable) bool { return omits(t.Ref) })
}
