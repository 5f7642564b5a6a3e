// Package repair does the work of auto_repair. It asks package drift what is due for each
// table, has package verify compare and repair it, and reports the result back. It also
// observes what the stream does not show: settings, privileges and topics.
//
// The drift log is its only queue, so a crash or a takeover loses no work. Tables with drift
// records take turns with a sweep over all tables. The sweep serves audits, records for
// several tables, void proofs, and the fills of a mirror. Tables that are due together first share
// a batch, which proves the small and equal ones. The others then get scans of their own.
//
// A process runs one large comparison at a time, at full speed for 5 seconds, and then with pauses that
// keep to auto_repair.load. Topics with up to 50,000 rows and messages pass it. A failed comparison is retried at
// least once an hour. Waiting for a table lock is no failure, and delays only that table and its children.
//
// # When a cascade needs a full comparison
//
// Suppose that deletes cascade from customers through orders to items. In these cases the affected
// items cannot be looked up, so items and its descendants are compared in full, within max_deletes:
//
//   - Rules hide or truncate a column of the foreign key, or messages may round it: FLOAT, DOUBLE,
//     TIMESTAMP, and in some codecs decimals or times.
//   - The sink omits or filters orders, some orders have no message, or orders cannot converge.
//   - The binlog lacks the parent's old value, as with a MINIMAL image and a secondary key.
//   - Before the repair, a parent that is not captured was altered, or the foreign key was dropped,
//     or its column was renamed or widened.
//   - 10,000 messages lack the foreign key's value.
//   - About 200,000 customers wait for their repair, or the cascade deletes about 350,000 orders.
//   - The process restarted, and the parent keys were not saved. At most 4 MiB are saved, or 1 MB
//     after compression in ZooKeeper.
//   - The repair failed four times, or items or orders has never been compared.
//
// If the index does not fit into three quarters of the temporary space, each repair reads the whole topic.
//
// Where tables share keys in one topic, each deleted key is looked up in the other tables. A table without
// an index for the key is compared in full instead, at most once an hour. A lasting lock, or a key with
// a NULL or floating-point value, also causes a full comparison.
//
// # Terms
//
//   - Scan slot: the right to run scans. A second slot lets small scans pass a long one.
//
// # Goroutines
//
// A scan can take hours, so nothing else waits for one. They share only the drift log and a watcher.
//
//	Goroutine            Job                                          A reload
//	Repairer.Run         follows the settings, saves the drift log    starts the others
//	watcher.watchSource  lists tables, reads grants and the row image  replaces it
//	watcher.watchTopics  looks for lost messages and changed settings  replaces it
//	watcher.watchErasure has idle topics compacted in time            replaces it
//	schedule.run         runs one sink's scans, one at a time         keeps it
//	schedule.run         a second one: small scans pass a long one    keeps it
//	scan.guard           cancels a scan that a reload has outdated
//	cascadeWorker.run    repairs one sink's cascades                  keeps it
//	cascadeWorker.run    a second one: looks up its moved rows        keeps it
//
// A cascade whose parent keys are kept needs no full comparison. [Cascades] looks the keys up
// in an index of the topic, and compares only the rows that it finds.
//
// A sink without auto_repair has watchers and schedules only while a repair that an operator has
// requested is unfinished.
package repair
