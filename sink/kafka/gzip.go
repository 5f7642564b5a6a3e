package kafka

import (
	"cmp"

	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// A broker applies its size limit after compression. So with Options.GzipLarge, a message above
// the limit is sent with gzip, the one codec that every client reads. Such a message is alone in
// its batch, and all other batches stay uncompressed.
//
// If the sink may not read the limit, or the limit has been lowered, the broker first rejects the
// plain message. Some services, such as Azure Event Hubs, refuse compression. The sink then sends
// the plain message after all, so that it stops with the error about its size. A rejected batch
// takes no sequences, so each attempt has the same ones.

// needsGzip reports whether to compress a batch. The session's mu is held.
//
// A message that no request could hold stays plain, because readers, including the sink's
// own recovery, limit what a batch may expand to.
func (l *lane) needsGzip(b *producerBatch) bool {
	if !l.ses.s.o.GzipLarge || len(b.entries) > 1 || l.t.refusesGzip {
		return false
	}
	return l.t.plainLimit() < b.size() && b.size() <= maxBatchBytes
}

// plainLimit returns the largest size of an uncompressed batch that may fit. The session's mu is held.
func (t *topic) plainLimit() int { return cmp.Or(t.learnedLimit, t.limit, maxBatchBytes) }

// switchesToGzip notes that the broker has rejected a message for its size. It reports whether
// the next attempt differs. The session's mu is held.
func (l *lane) switchesToGzip(b *producerBatch) bool {
	if b.gzip {
		return false
	}
	l.t.learnedLimit = min(l.t.plainLimit(), b.size()-1)
	return l.needsGzip(b)
}

// showsGzipRefused reports whether the answer to a batch means that its topic takes no compressed ones.
func (b *producerBatch) showsGzipRefused(code int16) bool {
	// With compression.type=uncompressed, the broker applies the limit again after it has unpacked the batch.
	unpacked := code == wire.CodeMessageTooLarge && b.encoded <= b.l.t.limit
	return b.gzip && (unpacked || code == wire.CodeUnsupportedFormat || code == wire.CodeUnsupportedCompression)
}

// compressorsFor returns those that encode a batch.
func (s *Sink) compressorsFor(b *producerBatch) *wire.Compressors {
	if b.gzip {
		return wire.SharedCompressors("gzip")
	}
	return s.compressors
}
