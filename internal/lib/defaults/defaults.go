// Package defaults has the default values that code needs by name. Most keys have none here,
// because the tag of their field in package config declares it.
package defaults

import "time"

// These defaults depend on other keys, or stored digests omit them, so code applies them.
const (
	Buffers  = 64 << 20
	MaxEvent = 256 << 20

	SnapshotChunkBytes       = 1 << 20
	SnapshotMaxPending       = 256 << 20
	SnapshotSharedMaxPending = 64 << 20

	RowQueryLength = 4096

	KafkaClientID           = "binlogmq"
	KafkaMaxBatchBytes      = 96 << 20 // the limit of batch_bytes
	KafkaCommitInterval     = 20 * time.Millisecond
	KafkaTransactionTimeout = time.Minute

	PulsarNamespace   = "public/default"
	PulsarIdleTimeout = time.Hour
)

// These repeat a tag, for code that compares a value with its default or has no configuration.
// A test in package config keeps them equal.
const (
	SnapshotWorkers  = 2
	Window           = 8 << 20
	TimeZone         = "UTC"
	MaskLength       = 8
	HashFormat       = "hmac"
	HashAlgorithm    = "sha-256"
	OutboxRouteRegex = "(.*)"
	RepairTempBytes  = 8 << 30
	KafkaBatchBytes  = 1_000_000
)

// KafkaErasureLag returns the longest maximum compaction lag that meets a deadline for erasure, in milliseconds.
//
// Kafka never cleans the active segment, and rolls it only at a write. A segment takes messages for
// one maximum lag. If the partition is idle after that, the mirror writes to it one lag later. The
// minimum lag is no longer, so it has passed too. That leaves a third of the deadline for the cleaner.
func KafkaErasureLag(deadline time.Duration) int64 { return max(1, deadline.Milliseconds()/3) }
