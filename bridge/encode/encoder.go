package encode

import (
	"sync/atomic"

	"github.com/binlogmq/binlogmq/bridge/transform"
)

// Encoder holds one sink's compiled output settings. It is safe for concurrent use.
type Encoder struct {
	o        Options
	c        compiled
	newStubs bool // see adoptStubs
	counters counters

	warnedOfPartialRows atomic.Bool
	warnedOfGenerated   atomic.Bool
	warnedOfCutQuery    atomic.Bool
}

// New compiles the options. The error lists every invalid one.
func New(o Options) (*Encoder, error) {
	e := &Encoder{o: o}
	if err := e.o.compile(&e.c); err != nil {
		return nil, err
	}
	e.adoptStubs()
	e.limitQueries()
	return e, nil
}

// Rules returns Options.Rules in the form to save: with a check value for each
// hash secret.
func (e *Encoder) Rules() transform.Rules { return e.o.Rules }

// DDLTopic returns the topic of DDL statements, or "" if they are not published.
func (e *Encoder) DDLTopic() string { return e.c.ddlTopic }

// Counts has the totals of all encodings, including replays.
type Counts struct {
	Hidden int64 // DDL statements left out because they carry secrets

	// Oversized messages. A stub with a dead letter counts only in DeadLetters.
	Stubs, Splits, DeadLetters int64

	OutboxBadRows int64 // skipped or diverted
	OutboxUpdates int64 // skipped
}

type counters struct {
	hidden, stubs, splits, deadLetters, outboxBadRows, outboxUpdates atomic.Int64
}

// Counts returns the current totals.
func (e *Encoder) Counts() Counts {
	c := &e.counters
	return Counts{Hidden: c.hidden.Load(), Stubs: c.stubs.Load(), Splits: c.splits.Load(), DeadLetters: c.deadLetters.Load(),
		OutboxBadRows: c.outboxBadRows.Load(), OutboxUpdates: c.outboxUpdates.Load()}
}
