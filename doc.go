// Package binlogmq is change data capture for MySQL and MariaDB. It publishes each row change
// to Kafka or Pulsar, exactly once and in order per key. This package has no code.
//
// Most Go programs need only two packages:
//
//   - [github.com/binlogmq/binlogmq/config] loads a configuration.
//   - [github.com/binlogmq/binlogmq/engine] runs it. Its Consume calls your function for each
//     change, and New and Run do what the binlogmq command does.
//
// Packages event, server and client are supported too, as are the types that these five expose.
// So are engine/awsiam and engine/pulsarclient, which a program imports for aws_iam and producer: client.
// The other packages are the engine's parts, and may change in any release.
//
// The examples directory has complete programs, and cmd/binlogmq is the command.
package binlogmq
