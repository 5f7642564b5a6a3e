// Demo writes a shop workload to MySQL, runs bin/binlogmq as a mirror into Kafka and Pulsar,
// and prints a sample of the messages that consumers receive. It runs until Ctrl-C, or
// with -oneshot for a fixed workload, during which it kills binlogmq. run.sh starts the servers.
//
// The demo fails unless:
//   - The existing rows are published, and a cascade is repaired.
//   - Every committed row change arrives exactly once, in order per key.
//   - A tombstone follows each delete.
//   - In the end, binlogmq verify finds every topic equal to its table.
package main
