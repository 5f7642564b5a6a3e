// Package engine runs binlogmq as a library. The binlogmq command uses this
// package, so an embedding program gets the same guarantees: saved cursors,
// schema history, snapshots, source failover and high availability.
//
// Load a configuration with config.Load, or build one in code. Then choose a way in:
//
//   - [Consume] calls your function for each row change, and saves its progress. Most programs need nothing else.
//   - [New] and [Engine.Run] publish to the configured sinks, as the command does.
//   - [Engine.Server] gives you batches with transaction boundaries and DDL, which you
//     acknowledge yourself. [Changes] decodes their rows.
//
// A destination is one source and its change stream. If a destination or a sink fails, the others
// keep running, and [Engine.Status] shows the error. An error that stops one has a code, such as
// SOURCE_LOGIN_FAILED, which docs/reference/errors.md explains.
//
// Two settings need an import, so that other programs do not link their libraries: aws_iam needs
// [github.com/binlogmq/binlogmq/engine/awsiam], and Pulsar's producer: client needs
// [github.com/binlogmq/binlogmq/engine/pulsarclient]. Without it, [New] returns an error that names it.
//
// The repository's examples directory has a complete program for each way.
package engine

// Terms of the code, which a program does not need:
//
//   - Fetcher: the code that keeps an embedded consumer subscribed to one destination.
//   - Settings check: the check that keeps a node with outdated settings from running a destination.
