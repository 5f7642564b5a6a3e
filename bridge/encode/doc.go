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
//
// # Adding a key that changes messages
//
// A key with the effect rows or messages must be saved, so that a replay after a crash uses the
// former value. These are the steps for skip_unchanged:
//
//  1. Declare it in config/sink.go, with its effect. The effect rows makes mirrors compare their
//     tables after a change, and messages does not.
//  2. Save it: append a field to [Settings], with the key's name as its JSON name and omitempty.
//     Copy it in [NewSettings].
//  3. Use it in rules.go. Read it from the encoder's options, never from the configuration.
//  4. Only if the reader must know it, pass it in NewReader of control/factory/source.go. Say in
//     NeedsNewReader which change restarts the reader.
//
// A key in a codec's section is saved with that section, so it skips step 2. Give its field the tag
// json:",omitzero", and use it in the codec.
//
// Epochs, replays, reloads and all digests then follow. The golden files of test/testenv/golden
// check that the saved form omits the default, and a test in package repair needs a sample value.
// If you change such a key's default, add it to factory.sinkDefaults.
package encode
