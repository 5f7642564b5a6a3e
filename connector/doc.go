// Package connector reads the binlog of a MySQL or MariaDB server as a replica
// and delivers its events.
// Most programs use package engine instead.
//
// Each [Connector.Read] has its own dump connection and runs on the calling
// goroutine. The primary Read also owns goroutines that measure lag and read
// snapshots; they end before it returns. Read reconnects after a lost
// connection. It never guesses: an event that it cannot read or decode ends it
// with a [StopError].
//
// Where source.wait_for_commit asks for it, a reader stops before each transaction until the source
// has committed it. Positions at the end of the binlog then follow only committed transactions.
//
// # Terms
//
//   - Commit gate: the part of a reader that holds each transaction back until the source has
//     committed it.
//   - Commit wait: the commit gate's wait for one transaction. It has no deadline.
//   - SQL session: one connection to the source, for SQL statements.
//   - Foreign position: a position that another program, such as Canal, recorded.
//
// # Ordinals
//
// An ordinal numbers an event in a destination's stream. Each captured row
// change, each transaction end and each statement takes one, except BEGIN,
// COMMIT, ROLLBACK, SAVEPOINT, RELEASE and XA statements. Every transaction has
// Begin and End events, even if it is a single statement or captures nothing.
//
//   - Statements about accounts and foreign servers may contain secrets. They
//     are delivered as DDL events with a nil Raw. So are routines, triggers,
//     events and unrecognized statements whose text suggests a secret. Other
//     statements are converted to UTF-8, with secrets redacted.
//   - Statement-format DML stops the stream if it may write a captured table.
//     Otherwise it is a DDL event with a nil Raw.
//   - MariaDB's two-phase ALTER is delivered once, when it commits.
//   - Rows of a MariaDB SEQUENCE are not captured. System-versioned tables yield
//     changes to current rows only, unless system_versioned is raw.
//   - Rows of an XA transaction are delivered at XA COMMIT; XA PREPARE and XA
//     ROLLBACK are empty transactions. Up to 32 MiB are buffered. Other prepared
//     rows are read again from the binlog, which must still contain them.
//   - Without GTIDs, each binlog file starts with an empty transaction, so the
//     cursor of an idle source leaves a file before it is purged.
//
// # Column names and types
//
// With binlog_row_metadata=FULL, names come from the binlog. Otherwise they come
// from the schema history (package schema): definitions from information_schema,
// updated by each later DDL statement. The history also supplies types that the
// binlog omits, such as tinyint(1) and MariaDB's UUID, INET and JSON. It is saved
// before rows that depend on it are delivered, so a replay is identical. Keep the
// SELECT privilege on tables keyed by such types, or their message keys change.
//
// # Positions
//
// Reading resumes by GTID if the position has a GTID set, and otherwise by file
// and 64-bit offset. If a position lacks GTIDs that the server had already
// executed, Txn.GTID stays zero, because a partial set would be wrong.
//
// A stream with GTIDs also delivers MySQL's transactions without one. From such a
// transaction to the next GTID it counts as a stream by file; see event.Position.Suspended.
//
// A loaded dump extends gtid_purged, but leaves nothing in the binlog. The reader
// compares gtid_purged when polling shows a change, and before the rows of a table with a
// new table ID, so it decodes no row with a replaced definition. The first file's header
// distinguishes such transactions from purged ones.
package connector
