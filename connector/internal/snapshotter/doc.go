// Package snapshotter runs the requests of a snapshot log.
//
// A [Runner] starts one job per request. The job's workers read chunks in
// parallel and hand them to the [Stream], which belongs to the goroutine that
// reads the binlog. That goroutine drops stale rows, saves each chunk and inserts
// it between two transactions, while the workers read on.
//
// A server sends a transaction to replicas before it commits it. So a worker first waits
// until SELECT can see all streamed transactions. Where that cannot be observed, it waits
// for a second: on MySQL 5.6 without GTIDs, and after MariaDB's XA commits while an XA
// transaction stays prepared. Key tracking then starts a second in the past, so only the
// first chunks wait.
//
// Workers split a range at a key that they find by counting index entries. That costs a
// short scan, but assumes nothing about the key's type or distribution. The remaining
// ranges of all active tables are saved with each chunk.
//
// The read view of a table without a key holds a metadata lock, so a probe detects
// waiting DDL and ends the scan. The server ends it too if it stays unread for ten minutes,
// so a scan that is held below about 110 kB per second reads ahead into temporary files.
//
// # Terms
//
//   - Key watch: the record of the keys that the stream changes while a chunk is read.
package snapshotter
