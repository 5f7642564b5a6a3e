package commit

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/event"
)

// LongestQuestion is how long the server may wait for a commit before it answers.
const LongestQuestion = time.Second

// GTIDs waits until MySQL has committed a set. It returns all that the server had committed then.
func (p *Prover) GTIDs(ctx context.Context, set event.GTIDSet) (committed event.GTIDSet, err error) {
	err = p.Poll(ctx, func() (proven bool, err error) {
		committed, err = p.Committed(ctx, set)
		return committed.ContainsSet(set), err
	})
	return committed, err
}

// Committed returns the GTIDs that MySQL has committed. If the server can, it first waits a
// moment for the awaited ones, so that its answer follows their commit at once.
func (p *Prover) Committed(ctx context.Context, awaited event.GTIDSet) (event.GTIDSet, error) {
	sql := "SELECT @@GLOBAL.gtid_executed"
	if p.Server.GTIDs && p.Server.Version >= 50705 && !awaited.IsEmpty() {
		// The hint overrides a server's limit for queries, which may be shorter than the wait.
		sql = fmt.Sprintf("SELECT /*+ MAX_EXECUTION_TIME(60000) */ WAIT_FOR_EXECUTED_GTID_SET('%s', %.0f), @@GLOBAL.gtid_executed", awaited.String(), LongestQuestion.Seconds())
	}
	text, err := p.Query.Value(ctx, sql)
	if err != nil {
		return event.GTIDSet{}, err
	}
	executed, err := event.ParseGTIDSet(text)
	if err != nil || p.Server.Version >= 50700 {
		return executed, err
	}
	// Before 5.7, gtid_executed also has the transactions that are only logged.
	owned, err := Owned(ctx, p.Query)
	if err != nil {
		return event.GTIDSet{}, err
	}
	return executed.Subtract(owned), nil
}

// owned waits for the transactions that own a GTID now.
func (p *Prover) owned(ctx context.Context) error {
	var initial event.GTIDSet
	return p.Poll(ctx, func() (bool, error) {
		owned, err := Owned(ctx, p.Query)
		if initial.IsEmpty() {
			initial = owned
		}
		return owned.Intersect(initial).IsEmpty(), err
	})
}

// Owned returns MySQL's transactions in progress. A transaction owns its GTID from before
// it is logged until after it has committed.
func Owned(ctx context.Context, query Query) (event.GTIDSet, error) {
	text, err := query.Value(ctx, "SELECT @@GLOBAL.gtid_owned")
	if err != nil {
		return event.GTIDSet{}, err
	}
	return parseOwned(text)
}

var (
	ownedSource = regexp.MustCompile(`[,\s]*([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})`)
	ownedThread = regexp.MustCompile(`#\d+`)
)

// parseOwned parses gtid_owned. A thread ID follows each number, and the next UUID may
// follow that without a separator.
func parseOwned(text string) (event.GTIDSet, error) {
	text = strings.TrimPrefix(ownedSource.ReplaceAllString(text, ",$1"), ",")
	return event.ParseGTIDSet(ownedThread.ReplaceAllString(text, ""))
}
