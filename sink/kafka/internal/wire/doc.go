// Package wire speaks the Kafka protocol for the sink. It knows nothing about
// delivery modes, and starts no goroutines.
//
// A [Dialer] opens a [Conn] to one broker, with TLS and SASL. A [Client] sends
// requests that any of its [Brokers] can answer. [AppendBatch], [AppendProduceHeader] and
// [ParseProduce] encode and decode Produce requests in the caller's buffers. A
// [PartitionLog] reads a partition's record batches.
//
// The package uses kafka-go for SASL and for encoding most other requests. It
// avoids that library's Transport, Writer and Reader, which neither pipeline
// requests in order nor follow a moved leader promptly.
package wire
