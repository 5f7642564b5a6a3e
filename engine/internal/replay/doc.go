// Package replay runs one sink in a temporary pipeline of its own.
//
// After a crash, the broker may hold messages after the cursor. It recognizes them
// as duplicates only if they are resent with the same output settings, sequences and
// partitions (I5). If any of those is about to change, a replay first runs with the
// saved settings until it has passed everything that may have been sent. A rewind
// runs a second cursor from an earlier position up to the sink's own.
//
// # Terms
//
//   - Barrier: a source whose readers can all be stopped at the same transaction end.
package replay
