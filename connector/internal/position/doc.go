// Package position finds and verifies positions in the binlog of one server.
//
// It resolves where to start, and proves that a saved position still means what it meant
// when it was read: by its GTIDs, and by its binlog fingerprint, because a server reuses GTIDs
// and file names after a reset. Without GTIDs, it translates a position from another server
// by commit time. That one server lacks a position does not mean that it is lost; package
// servers decides that.
//
// # Terms
//
//   - Harmless: an errant transaction that was read, and changed no captured row or definition.
//   - Unread: an errant transaction that may have changed anything. It precedes the first start or
//     a change of the captured tables, or an operator has accepted it.
//   - Forgiven GTID: an errant transaction that the next server need not have, because it is
//     harmless or unread.
//   - Omitted: a GTID that was taken out of the position, because a server lacked that transaction.
//
// # Binlog fingerprints
//
// A position holds its file's creation time, and a stamp of the last transaction that
// changed anything: its origin, times, GTID and a checksum of its first change. A server
// start always begins a new file, so the creation time exposes a restore. The stamp
// covers a reset within the same second. On the same server, each connection rereads that
// transaction's first events. On another, it finds the transaction by GTID, and requires
// the same origin and time, or the same content.
//
// # Changes of gtid_mode
//
// Asked for a GTID set, MySQL begins at the newest file whose earlier GTIDs the set contains.
// Transactions without a GTID add nothing to a set, so it skips their files without an error.
// [Binlog.Request] therefore lists the closed files after a position, up to the first unread
// transaction. From there on, the server checks each file as it sends it, and the request after a
// refusal lists them all. It asks by file and offset whenever a GTID set would not work. On another
// server, the position is after the last read transaction, so older files do not count.
//
// # Errant transactions
//
// A replica's own transactions are unread when it becomes the source. MySQL then sends them after
// newer ones that were read. MariaDB does so if they have a domain of their own, and otherwise skips
// them. [Binlog.FindErrant] looks for one that changed captured rows.
//
// The opposite case is a replica that was read, and whose own transactions the next server lacks.
// On MySQL, a position lists those that are forgiven; see event.Errant. [Binlog.Forgive] leaves in the
// position only the ones that the server has, before any other check. So no request names a GTID that
// the server could still use for another change. For example:
//
//	Event                                     Position       Omitted
//	replica R runs FLUSH PRIVILEGES           P:1-9, R:1
//	the stream moves to the primary P         P:1-9          R:1
//	it returns to R, which has purged R:1     P:1-20, R:1
//
// If P had logged a row as R:1 before the move, Forgive would find that row, and still omit R:1.
//
// MariaDB ignores a domain that it does not know. So a deleted domain stays in the position, and
// the schema history remembers that a server need not have it.
//
// # Failover without GTIDs
//
// The cursor moves to the end of the one transaction that matches its stamp. It also
// remembers the last commit of up to four origins, which shows whether the new server has
// earlier changes that were never read. That search assumes that clocks differ by less
// than an hour. DDL that keeps rows, keys and lineage is passed. If an operator accepts the other
// changes, the fingerprint takes their last commit as that of their origin.
package position
