package check

import (
	"context"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/internal/control/factory"
)

// rowImage says what partial row images would do to a sink.
func (c *checker) rowImage(ctx context.Context, s *config.Sink, source *connector.Connector) {
	if !needsAllColumns(s) && !factory.Fills(s) {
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
	case image == "MINIMAL" && needsAllColumns(s): // NOBLOB omits only values that have a placeholder
		warn("the sink will stop at the first write that leaves out a number or a date: codec " + s.Codec + " needs those columns")
	case factory.Fills(s) && (image == "MINIMAL" || image == "NOBLOB"):
		warn("the mirror's rows will lose the columns that a write leaves out, and their tables cannot converge")
	}
}

// needsAllColumns reports whether a sink's schemas would make a missing value look like NULL.
func needsAllColumns(s *config.Sink) bool {
	if s.Codec == "debezium" {
		return *s.Debezium.Schemas
	}
	return s.Codec == "avro"
}
