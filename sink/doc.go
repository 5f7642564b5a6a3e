// Package sink defines the interface for publishing to a broker. A sink sends
// messages in order within each lane (the send queue of one partition) and
// reports the outcome of each message exactly once.
//
// Sinks handle bytes and do not depend on events or codecs. A sink stops all
// its goroutines before Close returns. It must never reorder messages within a
// lane, drop a message, or report success before the broker has persisted the
// message.
//
// # Terms
//
//   - Slab: messages in a few buffers without pointers. It is the only form in which a sink takes them.
//   - Run: messages of one slab whose outcome a sink reports with one call; see [Completion].
//   - Producer batch: messages of one partition that the broker stores together. The sinks shorten
//     it to batch, as the brokers' protocols do. It has nothing to do with a subscription's batch
//     of events, which no sink sees.
//
// # Adding a kind of sink
//
// The project adds no more kinds (see CONTRIBUTING.md#scope). In a fork:
//
//  1. Create sink/KIND, and implement [Sink]. sink/file is the smallest example.
//  2. Run sinktest.Run against the real broker.
//  3. Add a section to config.Sink, with defaults, validation and reference text.
//     The sink takes that section and an [Env], and neither completes nor checks them.
//  4. Build it in control/factory/sink.go. Topic naming rules are in
//     bridge/encode/route.go, and broker checks in engine/internal/check.
//  5. Define its codes and their classes in internal/lib/errcode. Add it to test/chaos.
//
// That gives at-least-once delivery. For exactly once, the sink must recognize replayed
// messages, for example by Sequence and SubIndex. Three contracts extend Sink:
//
//	Broker         producer state, lost state, reading back, compaction and size limits
//	Transactional  a Broker with atomic source transactions
//	SchemaStore    a Broker that stores schemas
//
// [Traits] say which parts apply in a sink's configuration. Assert a kind's contract
// with "var _ sink.Broker = (*Sink)(nil)", so that a missing method is a compile error.
//
// The contracts are not enough for verify and retire, which name Kafka and Pulsar in their code.
package sink
