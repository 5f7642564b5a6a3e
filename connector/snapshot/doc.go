// Package snapshot encodes existing table rows and stores snapshot progress.
// Package connector runs the queries.
//
// A chunk is a key range read by one SELECT. While it is read, the primary
// reader tracks the keys that change. Once the stream reaches the position at
// which the SELECT ended, rows with those keys are dropped, because the stream
// has delivered them. The rest become inserts of a synthetic transaction.
// Snapshots take no row locks and write nothing to the source.
//
// A chunk is saved with its ordinal before delivery and kept until every cursor
// has passed it. A replay therefore yields the same rows with the same ordinals.
//
// Every row passes through the store, so chunks are binary documents, without base64 or a
// second compression. They are deleted as early as possible, because any delay caps the
// rate at max_pending per delay.
//
// # Terms
//
//   - Log ID: distinguishes documents from those before a reset. It is stored as life.
//   - Cursor move: cursors get new ordinals, which invalidates pending chunks. [Log.Rewind] begins
//     one.
//   - Cursor sample: the oldest cursor's ordinal at a point in time.
//
// # States of a chunk
//
// Chunks take ordinals but are not in the binlog, and a second SELECT may return
// other rows. The [Log] must therefore stay consistent with the cursors, although
// the store cannot write both atomically.
//
//	State    Meaning                             Ends when
//	partial  only pieces are saved; invisible    its head is saved, or settle deletes it
//	pending  readers emit it at its ordinal      all attached cursors pass it, or move
//	dropped  the saved log no longer counts it   sweep deletes its documents
//
// # Cursor moves
//
// Pending chunks have no position among the new ordinals. While no reader runs:
//
//  1. [Log.Rewind] saves a move record. It has the old ordinals of the cursors, and
//     a bound above all of them and above the floor, the highest ordinal in the log.
//  2. The caller saves the cursors with ordinals at or above that bound.
//  3. [Log.Rewound] drops all chunks. It returns each request to its progress before
//     the first chunk that an attached recipient had not passed.
//
// After a crash, settle finds the record. No cursor had reached the bound before the
// move, so one that has proves that step 2 began, and settle performs step 3.
// Otherwise it deletes the record and keeps the chunks.
//
// # Debts
//
// A detached cursor holds no chunks, so that it cannot block the others. When a chunk
// that it has not passed is dropped, the request becomes a debt to that client.
// Repairs create no debts. To attach the cursor again:
//
//  1. [Log.Retain] keeps the chunks while the caller counts the new ordinal.
//  2. [Log.Beyond] skips the chunks at that position that the cursor had passed.
//  3. [Log.Rejoin] pays the debts: it queues them as requests for that client alone.
//  4. The caller saves the cursor, and then releases the chunks.
//
// # Why it is correct
//
// The queue, the debts and the number of the first pending chunk share one document.
// So the write that drops a chunk also requeues its rows or records the debt, and the
// write that clears a debt also queues its request. Documents are deleted only after
// that. Debts that grow too large are widened, so a client may get more rows than it
// missed, but never fewer.
//
// Changes hold the log's mutex while they write, which orders the writes. Readers use
// an immutable view, and take the mutex only to load it or settle an interrupted change.
package snapshot
