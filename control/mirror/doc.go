// Package mirror is the folder of the packages that keep a topic equal to its table, or say
// why it is not (I17). It has no code. The command verify and auto_repair both use them.
//
// The binlog does not show everything: cascades, TRUNCATE, many ALTERs and unlogged writes change
// rows without row events, and a topic can lose messages. So a table is equal only while a
// comparison has proved it, and nothing that the proof rests on has changed.
//
//	Package     Question                                             I/O
//	drift       What is a table's state, and what is due for it?     none
//	policy      What may be done about a difference?                 none
//	verify      How does a topic differ from its table?              source, broker
//	parentkeys  Which parent keys still wait for their repair?       state store
//	index       Which messages refer to these parent keys?           temporary files
//	repair      Does what is due, and observes what no event shows.  all of these
//
// # Terms
//
//   - Scan: a comparison of a whole table with its topic.
//   - Fill: a mirror's first scan of a table under its current settings.
//   - Sweep: one pass over all tables, which scans those that are due.
//   - Proof: a scan that found no difference. It is void once something that it rests on has
//     changed.
//   - Doubt: a drift record, or another reason for a scan.
//   - Obstacle: why repairs cannot make a table equal. Its basis is a hash of the settings that
//     could remove it.
//   - Ledger: all that is known about the tables of a destination's sinks.
//
// # The way of a repair
//
//  1. The connector reads an event that may change rows unseen. state.DriftRecorder applies it to
//     the ledger of package drift, and gives a cascade's keys to parentkeys. Both are saved before
//     a cursor passes the event.
//  2. After the sink's delay, drift.Decide asks for a scan, or for a repair of the keys. The
//     schedule of package repair runs scans. Its cascade workers look keys up in an index.
//  3. Package verify compares the table, or only those rows, and policy.Decide weighs the
//     differences.
//  4. What the policy allows becomes a snapshot request. The stream reads each row again and
//     publishes it in order, so a repair never overwrites a newer change.
//  5. The repair's own messages, or else a second comparison, show what is left. drift.Apply turns
//     that into a proof or an obstacle.
//
// A change log stops after step 1: its records stay until verify or an operator clears them.
//
// Read drift first, then policy and verify. Each has an overview of its own.
package mirror
