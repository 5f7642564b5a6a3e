// Package layered makes the cost of saving a large value depend on what has changed.
// A value is a cursor's state or a document. Callers load and save it whole.
//
// # Stored form
//
// The head is the cursor or document itself. It holds a small value as it is. For a
// large one, it holds a manifest: the names and digests of up to four parts, and a
// patch. Each part is a document with a patch of the layer below it:
//
//	empty -> base part -> up to three smaller parts -> the head's patch -> value
//
// Most saves write only the head. Its patch repeats all changes since the top part, so
// it has a budget of bytes written. When that is spent, the patch moves into the
// part of the next level, whose budget is eight times larger, and so on down to the base.
//
// # Why it is correct
//
//   - Writing the head is the only commit point (I2). Each level has two names, and a
//     new part takes the one that the head does not use. Old parts are deleted afterwards.
//   - That requires knowing the head. Under a new lease, or after a write that failed
//     but may still take effect, a writer first replaces the head without touching a part.
//   - Parts exist only while their head does, and have eight possible names. So the
//     first save under a lease finds those that a crash has left.
//   - No two parts have the same digest. A reader that misses a part reads the head
//     again, and reports corruption only if the head still names the same parts.
//   - All writes are the underlying store's own, so they are fenced (I8). If it refuses
//     a part, the value is saved whole, under the store's usual limit.
//
// The names are fixed because a store cannot list its documents.
//
// # Costs
//
// Patches are small only if unchanged data keeps its bytes. So encoders cache their text
// in pages, a shared definition keeps its number, and a large sink state is not put in
// base64.
//
//   - A save still copies and compares the value, and the owner keeps one copy per part.
//   - The first save after a start encodes everything. So does each save of a rewind's
//     cursor, the snapshot log and the parent keys of cascades.
//   - A load reads the whole value. The check of binlog retention loads all cursors once
//     a minute.
//   - A part must fit the store's limit, so ZooKeeper holds about as much as it would
//     without parts.
package layered
