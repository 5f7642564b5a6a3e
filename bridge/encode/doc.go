// Package encode decides which messages a change becomes: their topics,
// partitions, keys, values, headers and sequences. The bridge publishes them;
// the preview, verify and check commands only look at them.
//
//   - An [Encoder] holds one sink's compiled output settings.
//   - An [Encoding] plans events. It applies the rules to each table once, and
//     resolves its topic through [Topics].
//   - A [Writer] turns planned events into messages, which it stores in a [Slab].
//   - A [Previewer] combines the three for rows that are not published.
//
// The package starts no goroutines and saves nothing itself. A message's content,
// routing and sequence never depend on a clock, randomness or the number of
// writers (I5), so that a replay reproduces them.
//
// # Terms
//
//   - Encoding: the state of encoding consecutive events, from a cursor on. The bridge starts one
//     for each of its encodings.
//   - Withheld: a row that a replay leaves out, because newer settings reject it; see withhold.go.
package encode
