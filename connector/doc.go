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
// The wait also covers Canal clients and the schema history. On MySQL without GTIDs, the waiting
// transactions count as lag.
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
//
// # Choosing a server
//
// A stream leaves its server if that does not answer or lacks the position. It takes the first
// listed server that has the position, and prefers one that gets new transactions. It also leaves
// a server that has replicated nothing for 15 seconds, while another has all its transactions and
// more. If the stream waits for commits, only committed transactions count, so it leaves an old
// primary whose commits hang. What a MySQL server wrote by itself as a replica does not count as more.
//
// After a semi-synchronous primary is lost, only these servers qualify:
//
//   - A writable server.
//   - That primary, if it became read-only without a restart, as in a planned switchover.
//   - With GTIDs, a read-only server that has a backlog which the new primary has purged. The new
//     primary must have all its transactions from the old one, and it may replicate from no other server.
//   - A replica whose replication runs, if the primary is no longer listed. With MySQL's GTIDs, the
//     old primary may be that replica and stay listed, once all its own transactions are read.
//
// A move forgives a replica's errant transaction that changes no captured row or definition.
// Accounts, statistics, views and stored programs are not definitions, but indexes are. A server
// counts as a replica if it runs replication, or is read-only and has replication settings. If a
// server reuses such a GTID for a captured change, that change is published. A return to the replica
// needs no operator, even after a purge. On MariaDB, a new server need not have a domain that was
// read to its end before DELETE_DOMAIN_ID removed it.
//
// Without GTIDs, a new server's own secondary indexes, defaults, storage options and empty tables
// do not prevent a move. With schema: log, its dropped and unique indexes do.
//
// # Abandoned sessions
//
// The source may never learn that a client's host has died, so each session ends without our help.
// An idle one, or one that reads a chunk, ends after about a minute. The scan of a table without a
// key ends after ten minutes unread, and a dump a day after the network's buffers have filled.
// A successor ends both sooner. That is the same process after a reconnect, or the next owner with the
// same account. It recognizes its predecessor's sessions by a user lock, and spares an owner that
// still queries the source. If the server refuses KILL or user locks, only the timeouts apply.
// On MySQL 5.6, that also holds for a dump from another host.
package connector
