// Package rawsock makes small socket reads and writes cheaper in a process
// that is mostly idle.
//
// Go announces each system call to its scheduler in case the call blocks. In an
// idle process that wakes the runtime's monitor thread, which costs much of the
// CPU time under a steady load. Go's sockets never block, so short calls can skip
// the announcement. Waiting, deadlines and Close still go through the runtime's
// network poller.
package rawsock

// bulkBytes is the size from which a transfer takes the ordinary path. Bulk
// data keeps goroutines busy, so the monitor thread must run to preempt them.
// A reader that keeps up with MySQL gets 16 KiB at a time, and is idle in between.
const bulkBytes = 64 << 10
