package check

import (
	"context"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/internal/control/factory"
)

// rowImage says what partial row images would do to a sink.
func (c *checker) rowImage(ctx context.Context, s *config.Sink, source *connector.Connector) {
	needsAllColumns := s.Codec == "avro"
	if s.Codec == "debezium" {
		needsAllColumns = *s.Debezium.Schemas
	}
	if !needsAllColumns && !factory.Fills(s) {
		return
	}
	image, fix, err := source.RowImage(ctx)
	warn := func(effect string) {
		c.add(Finding{Severity: SeverityWarning, Message: "binlog_row_image is " + image + ", so " + effect, Fix: fix})
	}
	switch {
	case ctx.Err() != nil: // the step reports that
	case err != nil:
		c.unchecked(SeverityWarning, "the row image", err)
	case image == "MINIMAL" && needsAllColumns: // NOBLOB omits only values that have a placeholder
		warn("the sink will stop at the first write that leaves out a number or a date: codec " + s.Codec + " needs those columns")
	case factory.Fills(s) && (image == "MINIMAL" || image == "NOBLOB"):
		warn("the mirror's rows will lose the columns that a write leaves out, and their tables cannot converge")
	}
}
