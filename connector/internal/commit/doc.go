// Package commit proves that logged transactions have committed. The stream and the readers
// of tables both use it.
//
// A server sends a transaction to its replicas before it commits that transaction in the
// storage engine. With semi-synchronous replication, it first waits for a replica's
// acknowledgment. Until then SELECT returns the old rows, and a failover can lose the
// transaction. The evidence depends on the server, and needs no privilege of its own:
//
//   - MySQL adds a GTID to gtid_executed when its transaction commits.
//   - MySQL counts the transactions without a GTID that have not committed; see [Prover.Anonymous].
//   - MariaDB reports the binlog position of its last commit; see [Prover.MariaDB].
//
// A prover is the code that asks a server for this evidence.
// Elapsed time is never evidence, and neither is a question that has failed.
package commit
