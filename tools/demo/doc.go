// Demo writes a shop workload to MySQL, runs bin/binlogmq into Kafka and Pulsar,
// and prints a sample of the messages that consumers receive. It runs until
// Ctrl-C, or with -oneshot for a fixed workload, during which it kills binlogmq. It
// fails unless a cascade is repaired, and every committed row change arrives exactly
// once, in order per key. run.sh starts the servers.
package main
