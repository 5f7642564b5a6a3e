package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/finding"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
)

// stepSilence is how long a step may go without progress.
const stepSilence = 30 * time.Second

// uncheckedPrefix begins the findings about what is unknown, also those of the source.
const uncheckedPrefix = "could not check "

// step runs one part of a check for as long as it makes progress. It reports a timeout
// itself, because many steps leave errors to an earlier step, which may have passed.
func (c *checker) step(ctx context.Context, subject string, run func(context.Context)) {
	ctx, cancel := silence.Limit(ctx, stepSilence)
	defer cancel()
	run(ctx)
	if err := ctx.Err(); errors.Is(err, context.DeadlineExceeded) && !c.sectionFailed() {
		c.unchecked(SeverityWarning, subject, err)
	}
}

// unchecked reports something that has neither passed nor failed. It is an error only if
// the source keeps rules from being checked.
func (c *checker) unchecked(severity finding.Severity, subject string, err error) {
	f := finding.FromError(severity, "", fmt.Errorf("%s%s: %w", uncheckedPrefix, subject, errcode.Quote(err)))
	if errors.Is(err, context.DeadlineExceeded) {
		f.Fix = "look for locks and load on the server, and try again"
	}
	if severity == SeverityError {
		f.Code = string(cmp.Or(errcode.Of(err), errcode.SourceUnreachable))
	}
	c.add(f)
}
