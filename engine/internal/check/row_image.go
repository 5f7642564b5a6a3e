package check

import (
	"context"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
)

// rowImage says what partial row images would do to a sink.
func (c *sinkCheck) rowImage(ctx context.Context) {
	s := c.sink
	if !needsAllColumns(s) && !factory.NeedsWholeRows(s) {
		return
	}
	image, fix, err := c.source.RowImage(ctx)
	switch {
	case ctx.Err() != nil: // the step reports that
	case err != nil:
		c.unchecked(SeverityWarning, "the row image", err)
	case factory.NeedsWholeRows(s):
		c.failed(factory.CheckRowImage(image, fix))
	case image == "MINIMAL": // NOBLOB omits only values that have a placeholder
		c.warn("binlog_row_image is MINIMAL, so the sink will stop at the first write that leaves out a number or a date: codec "+s.Codec+" needs those columns",
			fix)
	}
}

// needsAllColumns reports whether a sink's schemas would make a missing value look like NULL.
func needsAllColumns(s *config.Sink) bool {
	if s.Codec == "debezium" {
		return *s.Debezium.Schemas
	}
	return s.Codec == "avro"
}
