// Package operations tests faults in databases, brokers, disks and
// configuration. Each fault must produce one clear message with a fix, and a
// nonzero exit code or an unhealthy status. None may lose data.
//
// The tests run binlogmq as a child process and need the integration build tag.
//
// The full tier adds stuck readers and sinks.
package operations
