// Package schema builds tables from TABLE_MAP events and fills in missing
// details from the definitions in a [History].
//
// It starts no goroutines and queries the server through a caller-supplied
// [Source]. It never guesses column names (I6). A TABLE_MAP without names gets
// them only from a definition that provably applies at its position and matches
// every column. Otherwise it is rejected.
//
// # Terms
//
//   - Heir: a name that may have inherited a rule through the lineage.
//   - In-memory history: one whose table definitions are no longer saved, after [History.Detach].
//
// # The history
//
// information_schema shows only the present, but readers are at different positions
// in the past, and a replay must decode rows as the first read did. A History has:
//
//   - The base: the definitions at one position, called at.
//   - Versions: the result of each statement or lookup for one table. They are
//     complete up to a second position, called read.
//   - Lineage: the renames and copies that column rules, exclusions and filters follow.
//   - Decisions: the ranges in which a table's undecodable rows are skipped.
//
// A [View] is the history at one reader's position. There, a table is known, absent
// or unknown. A statement that cannot be interpreted makes it unknown. It becomes
// known again if its current definition can be traced back to the reader, by undoing
// the statements in between. Compaction folds versions into the base once every
// cursor has passed them.
//
// The types definitions, lineage, skips and serverChanges hold this state.
// saver tracks what is stored, and encoder keeps the stored text of unchanged tables.
//
// # Opening
//
// [History.Open] compares a reader's start with the history:
//
//	Finding                                      Action
//	the start is at or before read               use the history as it is
//	the start is after read                      apply the statements in between
//	those are purged, or the binlog was reset    rebuild from information_schema
//	the source server changed                    hand over, or else rebuild
//
// Before a handover, all positions of the history omit the errant transactions that the new server
// lacks, as the reader's start has. The handover then has three steps:
//
//  1. Continue the history on the new server. With GTIDs, drop the versions that it
//     never received. Without them, rebase: recognize statements by text and time,
//     and make the definitions at the start the new base.
//  2. Apply its remaining statements to a copy of the history, and compare the result
//     with its information_schema.
//  3. Add a version for each table that differs. It applies from the first unread row
//     that the former server did not write. Renamed columns enter the lineage.
//
// Before that row, the new definition applies only to a table map that fits it and not
// the old one.
//
// After a handover, or a rebuild on another server, the tables that have appeared count as
// copies of those that have vanished. A history without definitions keeps the names for that.
//
// Replacing versions outdates all open views, so their readers must open it again.
//
// # Undoing later statements
//
// A definition that is looked up is the current one, so later statements are undone. That works for
// added columns and primary keys, renames, indexes, constraints, defaults, options and partitions,
// but a dropped unique key is not restored. MODIFY, CHANGE and CONVERT TO are undone only if the
// binlog describes the old column. It lacks ENUM and SET values, and has signedness and character
// sets only with MINIMAL metadata. Drops, moved columns, a change of visibility and
// ADD COLUMN IF NOT EXISTS cannot be undone.
//
// A lookup is also needed after unknown syntax, a partly failed statement, MariaDB's
// CREATE OR REPLACE TABLE ... LIKE, and a copy of a temporary table.
//
// # Lineage
//
// A column rule names one table and column, but must protect their data under every name
// (I16). So the lineage lists, in binlog order, the steps by which data may have moved.
// Suppose that a rule masks customers.email:
//
//	Statement                                        Step
//	RENAME TABLE customers TO clients                1. rename from customers to clients
//	ALTER TABLE clients RENAME COLUMN email TO mail  2. columns of clients: email to mail
//	DROP TABLE clients                               3. drop of clients, with id and mail
//	CREATE TABLE clients (id ..., mail ..., age ...) 4. recreate of clients
//
// For the next row, a walk goes back from clients.mail. It passes steps 4 and 3, because the
// row may come from a dump. Step 2 gives the alias clients.email, and step 1 customers.email,
// so the mask applies. Both aliases are marked as dropped: if mail is now a number, the sink
// removes it instead of stopping. Step 3 marks the aliases of age as added, so an inherited
// include list would not hide it. Further restores record nothing. A second walk goes
// forward, so that a rule for clients.mail also covers the rows before step 1.
//
// A create step ends both walks. It is recorded for a copy under a vacant name. Releases
// up to 0.7 recorded it in place of recreate too, and it keeps its meaning for their replays.
//
// A new table gets copy steps that are guessed from its columns; see resemblance.go, and for
// CREATE TABLE ... SELECT backups.go and row_sources.go. table_index.go keeps that search short, and
// existing_copies.go makes it for a first start.
// Exclusions and filters have a narrower walk; see origins.go. An empty original passes no exclusion; see empty.go.
// Steps also say what generated columns are computed from; see generated.go.
// Compaction removes the steps that no rule can need; see prune.go.
//
// # Unreadable columns
//
// With column-level grants, information_schema omits the other columns but keeps ordinal
// positions. A definition has a placeholder for each gap, and one for an unknown number
// of trailing columns. Added columns come after it, so they cannot take the values of an
// unreadable column. A statement that names an unreadable column forces a lookup.
//
// # Extending the stored format
//
// A new field needs no new format if its absence means "not known": a release that drops
// it loses only what can be looked up again. So an absent default or foreign key is
// looked up, and never taken to mean that there is none.
//
// Facts about a table belong in its definition, so that versions, sharing, compaction and
// handovers cover them. A foreign key names its parent, so renaming a parent makes a
// version of each child. Lineage is a separate list, because it must outlive definitions.
//
// # Why it is correct
//
// Versions are indexed by their statement. The first reader records the result and
// later readers reuse it, so all decode alike (I5). The caller saves the history
// before it emits rows that depend on it, so this also holds after a crash. A reader
// before at uses the base only for tables that no statement in between touches. Open
// trusts at and read only if the server's binlog still has them. Decisions and lineage
// survive a rebuild, so a replay skips the same rows and protects the same columns.
package schema
