// Package mysql is a state store for a cluster, in three InnoDB tables of a
// MySQL or MariaDB database that deployments can share:
//
//	_binlogmq_nodes   one row per process, which expires unless it is renewed
//	_binlogmq_leases  one row per destination: its owner, term (column epoch) and revision
//	_binlogmq_state   cursors and documents, split into parts; each node's notes
//
// # Leases
//
// A destination is owned while its lease names a node that has not expired. With
// the timeout T, a process renews its node every T/6, for T by the database's
// clock. It trusts its leases for only 2T/3 after it sent the renewal, by its own
// clock. Every write locks the lease and compares the term, so the database
// rejects a former owner whatever the clocks say.
//
// A short wait_timeout ends the transaction of a frozen process, and so frees that lock.
// A value is written as rows of 256 KiB in one transaction, so max_allowed_packet does
// not limit it.
//
// # Lost writes
//
// Each acquisition and write increments the destination's revision. A process
// that finds a lower revision than it has seen in the locked row records a
// rollback there. No cluster member then gets the lease until a tool has saved
// the cursors again.
//
// # Stale reads
//
// A proxy or a cluster node can answer an unlocked read with old data. Such a
// read never ends a lease, takes one over or records a rollback. Reads of cursors
// and documents include the revision, and are repeated if it is too old.
//
// # Goroutines
//
// A Store owns one goroutine for renewal and placement, and one per lease. Close
// ends them. A Store that only reads starts none and writes nothing.
package mysql
