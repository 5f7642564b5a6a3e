// Package compat reads binlogmq's output with third-party clients and parsers:
// the Kafka and Pulsar Java clients, Flink's formats, Kafka Connect's converter
// with Debezium's transform, and Canal's message class. See
// docs/reference/compatibility.md for the results.
//
// The programs in java/ run from source and print JSON lines. The tests compare
// these with the Go clients' results and the source database. The package
// contains only tests and starts no goroutines.
package compat
