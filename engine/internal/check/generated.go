package check

import (
	"context"
	"fmt"
	"math"

	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/internal/value/generated"
)

// undecidedColumns reports all generated columns that need a rule, whereas a stop names only the
// first. It changes facts so that a rehearsal continues as if the file had those rules.
func (c *checker) undecidedColumns(ctx context.Context, x *executor.Executor, client string, facts *recovery.Facts) {
	question := recovery.Question{Kind: recovery.Generated, Client: client}
	if facts.Answers[question] == nil || c.update != nil {
		return
	}
	stops, err := x.UndecidedColumns(ctx, client, math.MaxInt)
	if err == nil { // otherwise the rehearsal reports the stop
		c.failedAll(stops)
		facts.Answers[question] = nil
	}
}

// generatedColumns names the columns that a sink publishes, but the server does not log.
func (c *sinkCheck) generatedColumns(ctx context.Context) {
	unlogged, err := c.source.UnloggedColumns(ctx, nil)
	if err != nil {
		if ctx.Err() == nil { // the step reports that
			c.unchecked(SeverityWarning, "generated columns", err)
		}
		return
	}
	columnsOf := func(t tablename.Ref) []string { return unlogged[t.Name] }
	published := factory.MatchTables(c.sink.Tables)
	var affected []tablename.Ref
	for _, t := range c.tables {
		if published(t.Ref) && len(columnsOf(t.Ref)) > 0 {
			affected = append(affected, t.Ref)
		}
	}
	if len(affected) == 0 {
		return
	}
	var names []string
	c.eachDefinition(ctx, affected, func(t tablename.Ref, e *event.Event, err error) {
		if err != nil {
			return // capturedColumns has reported it
		}
		layout, err := c.previewer.MessageLayout(ctx, e.Table)
		if err != nil || layout.Outbox {
			return // the check of the rules reports the error
		}
		for _, column := range columnsOf(t) {
			if layout.Published(column) != nil {
				names = append(names, t.String()+"."+column)
			}
		}
	})
	if len(names) == 0 {
		return
	}
	effect := "messages will lack them"
	if needsAllColumns(c.sink) {
		effect = "the sink can stop at the first one"
	} else if factory.Fills(c.sink) {
		effect += ", and their tables cannot converge"
	}
	c.warn(fmt.Sprintf("%s, so %s: %s", generated.Cause, effect, listNames(names)), generated.Fix)
}
