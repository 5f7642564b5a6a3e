// Package rawsock makes socket reads and writes cheaper.
//
// Go announces each system call to its scheduler in case the call blocks. In an
// idle process that wakes the runtime's monitor thread. In a busy one, the monitor
// takes a large transfer for a blocked call, and moves the processor to another thread.
// In both cases, it then polls every 20 µs for a while. Go's sockets never block, so
// their calls can skip the announcement. Waiting, deadlines and Close still go through
// the runtime's network poller.
//
// A sleeping monitor preempts no goroutine. It still wakes for each timer, each garbage
// collection and every other system call, and then stays awake while the process is busy.
//
// In the benchmark steady, this saves 25% of binlogmq's CPU time.
package rawsock
