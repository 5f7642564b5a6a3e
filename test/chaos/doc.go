// Package chaos injects faults into binlogmq, its servers and the links between
// them. It then compares what consumers receive with what the writers committed.
// The brokers run their default policies on short timers.
//
// A seed determines the fault schedule and the workload, but not how they
// interleave. test/suites.mk documents the variables of "make chaos". The tests
// link binlogmq with package killpoint armed.
//
// This package exists for binlogmq's own tests. It is not a supported API.
//
// # Faults
//
// make chaos runs the binary while writers commit, roll back and alter tables. It injects:
//
//   - SIGKILL at random times and at critical code points (internal/lib/killpoint), and SIGTERM.
//   - Frozen processes that wake after a successor has taken over.
//   - Pauses, and reloads of a sink or of the captured tables, with a SIGKILL during or after the
//     request.
//   - Cut, slow and half-open connections.
//   - Killed and frozen brokers and databases, and moved leaders.
//   - Foreign records, expired producers, and emptied, compacted or deleted idle topics.
//
// Independent Go and Java consumers then read the topics. No change may be lost, duplicated,
// reordered, uncommitted or wrong, and the rebuilt tables must equal the source. at_least_once may
// duplicate, and compacted topics need only each row's last change. Two ambiguous faults are not
// injected: a crash while foreign records are removed, and a freeze that outlasts producer expiry.
//
// A failed run prints the command that repeats its schedule. The quick tier includes a short run.
//
// # Repairs
//
// make chaos starts with make chaos-repair, a seeded sequence of STEPS events on a Kafka and a
// Pulsar mirror. Its ten small tables have foreign keys, a filter, custom and hashed keys, and
// another producer's messages.
//
//  1. Snapshots, rewinds, pauses, kills and a deleted index. No repair may occur.
//  2. Also cascades, TRUNCATE, unlogged writes, oversized rows, key and column migrations, lost
//     grants, restarts during cascades, purges, a source failover, restores, lost state, added
//     partitions, deleted topics and another delivery mode.
//
// At random steps, the test applies the commands and fixes that the tables' states print. Each
// table must then be equal for a consumer that keeps the last message of each partition and key. In
// the second part, audits run only after unlogged changes, so they rarely hide a missing drift
// record.
package chaos
