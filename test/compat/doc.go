// Package compat reads binlogmq's output with third-party clients and parsers:
// the Kafka and Pulsar Java clients, Flink's formats, Kafka Connect's converter
// with Debezium's transform, and Canal's message class. See
// docs/guide/migrating.md for the results.
//
// The programs in java/ run from source and print JSON lines. The tests compare
// these with the Go clients' results and the source database. The package
// contains only tests and starts no goroutines.
//
// Other tests compare the messages with those of Canal, Maxwell and Debezium.
// TestSameMessagesAsDebezium downloads Debezium, so it needs "-tags integration,debezium", and no
// make target runs it.
package compat
