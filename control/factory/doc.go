// Package factory builds components from a resolved configuration. It is the
// only package that chooses among the kinds of sinks, codecs and state stores.
// No constructor waits for a server.
//
// # Used topics
//
// Before a first snapshot, used_topics.go looks for another tool's messages at the end of each
// partition: 100 offsets on Kafka, and the last entry on Pulsar. A message is ours if it has a seq
// header or comes from a sink's producer. The topics of outboxes, DDL, heartbeats, transactions and
// dead letters are not read, and check reads only a new sink's first 100 topics. A new destination
// stops as a whole before it saves a position, so that start can still change. An added sink stops
// alone, and so does one whose broker was down at first.
package factory
