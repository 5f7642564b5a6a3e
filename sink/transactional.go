package sink

import "context"

// Transactional is a sink that makes a source transaction's messages visible to
// consumers atomically. Message.More marks transaction boundaries.
//
// The publishing goroutine calls EndTransaction and Finish. Any goroutine may
// call Yield.
type Transactional interface {
	Sink

	// KeepsTransactions reports whether the sink is transactional in its current
	// configuration. If not, the other methods are not called.
	KeepsTransactions() bool

	// EndTransaction ends the current source transaction when its last message
	// had More set but the remaining events produced no messages.
	EndTransaction()

	// Yield signals that the owner's buffer is full and entirely published. The
	// sink must confirm its pending messages, even if that splits a source
	// transaction.
	Yield()

	// Finish replaces Flush at shutdown. It confirms complete source
	// transactions, fails the messages of an incomplete one with ErrReset, and
	// ends the session.
	Finish(ctx context.Context) error
}

// ConditionalYielder is a Transactional sink that confirms messages in the background. A commit
// can then free the owner's buffer just before Yield, which would split a transaction needlessly.
type ConditionalYielder interface {
	// YieldIf is Yield if full returns true. The sink confirms nothing between calling full
	// and yielding. full must not call the sink.
	YieldIf(full func() bool)
}
