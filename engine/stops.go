package engine

import (
	"context"
	"errors"
	"time"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// How long the showing of a stop waits for its record. A status must stay prompt, whereas a
// caller that ends with the error can wait for both the advice and the save.
const (
	statusPatience = 500 * time.Millisecond
	resultPatience = 3 * saveTimeout
	recordPoll     = 5 * time.Millisecond
)

// showStop returns the stop of a subscription, or for "" of the destination, with its advice. A
// component has its error before the goroutine that runs it can record that, so showStop waits
// for the record. A stop that is not recorded in time is shown without. err may be nil.
func (p *pipeline) showStop(client string, err error, patience time.Duration) error {
	if err == nil {
		return nil
	}
	deadline := p.failures.firstSeen(err).Add(patience)
	for !p.failures.recorded(client) && !p.stopping() && time.Now().Before(deadline) {
		_ = retry.Sleep(p.soft, recordPoll) // the condition notices a stop
	}
	return p.failures.withAdvice(client, err)
}

// hasStopBesides reports whether err has only the failures of the sinks, which show those themselves,
// although the reader has stopped too. p may be nil.
func (p *pipeline) hasStopBesides(err error) bool {
	if p == nil {
		return false
	}
	sinks, failed := context.Cause(p.soft).(*allSinksFailed)
	return failed && errors.Is(err, sinks.error) && !isSourceFailure(err) && p.sourceError() != nil
}

// showSourceError is showStop for the status of a connector, which also has errors that it retries.
func (p *pipeline) showSourceError(err error) error {
	if connector.IsStop(err) {
		return p.showStop("", err, statusPatience)
	}
	return err
}
