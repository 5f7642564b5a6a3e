package check

import (
	"context"
	"fmt"
	"math"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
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
func (c *checker) generatedColumns(ctx context.Context, s *config.Sink, previewer *encode.Previewer, source *connector.Connector, tables []connector.CapturedTable) {
	unlogged, err := source.UnloggedColumns(ctx, nil)
	if err != nil {
		if ctx.Err() == nil { // the step reports that
			c.unchecked(SeverityWarning, "generated columns", err)
		}
		return
	}
	columnsOf := func(t tablename.Ref) []string { return unlogged[t.Name] }
	published := factory.MatchTables(s.Tables)
	var affected []tablename.Ref
	for _, t := range tables {
		if published(t.Ref) && len(columnsOf(t.Ref)) > 0 {
			affected = append(affected, t.Ref)
		}
	}
	if len(affected) == 0 {
		return
	}
	var names []string
	c.eachDefinition(ctx, source, affected, func(t tablename.Ref, e *event.Event, err error) {
		if err != nil {
			return // capturedColumns has reported it
		}
		layout, err := previewer.MessageLayout(ctx, e.Table)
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
	if needsAllColumns(s) {
		effect = "the sink can stop at the first one"
	} else if factory.Fills(s) {
		effect += ", and their tables cannot converge"
	}
	c.warn(fmt.Sprintf("%s, so %s: %s", generated.Cause, effect, listNames(names)), generated.Fix)
}
