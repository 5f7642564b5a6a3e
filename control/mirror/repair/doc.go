// Package repair does the work of auto_repair. It asks package drift what is due for each
// table, has package verify compare and repair it, and reports the result back. It also
// observes what the stream does not show: settings, privileges and topics.
//
// The drift log is its only queue, so a crash or a takeover loses no work. Tables with drift
// records take turns with a sweep over all tables. The sweep serves audits, records for
// several tables, void proofs, and the fills of a mirror. Tables that are due together first share
// a batch, which proves the small and equal ones. The others then get scans of their own.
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
