// Package server delivers a destination's change stream to subscriptions in the same process.
// A destination is one source and its change stream. Each subscription has its own filter and its
// own cursor, which is the saved position of what it has acknowledged.
//
// Get the [Server] of a running engine from engine.Engine.Server, and a [Client] from
// [Server.Client]. Then:
//
//  1. Call [Client.Subscribe].
//  2. Fetch a [Batch] with [Client.GetWithoutAck]. engine.Changes decodes its rows.
//  3. Call [Client.Ack] once you have processed it, or [Client.Rollback] to get its events again.
//  4. Call [Client.Disconnect] when you stop.
//
// Delivery is at least once, in binlog order. Whatever is not acknowledged comes again after a
// disconnect. Cursors are saved periodically, so recently acknowledged events can come again
// after a crash.
//
// # Errors
//
// A call fails with [ErrNotSubscribed], [ErrUnknownDestination] or [ErrStopped] while the
// destination restarts, for example after a failover, and with [ErrFenced] once another node
// has taken it over. Call engine.Engine.WaitReady, and subscribe again. Use errors.Is for
// these errors, and errors.As for [BatchError], [DestinationError] and [SaveError].
//
// The methods that add, start and stop destinations are for the engine.
//
// # Terms
//
//   - Feed: a ring of events, with the state of the reader that fills it. A destination has a main
//     feed, and a subscription that lags gets a private one.
//   - Leaving the ring: a slow subscription gets its own reader, and keeps its ordinals. The
//     setting is detach_after.
package server
