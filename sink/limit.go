package sink

// Broker overhead for a message that is alone in its batch or entry. Kafka adds
// 61 bytes for the batch, 20 for lengths and deltas, and 6 per header. Pulsar
// adds 23 bytes, and 11 per property.
const (
	frameBytes       = 96
	frameHeaderBytes = 16
)

// Framed returns an upper bound on the stored size of m, unbatched and
// uncompressed. It depends only on the message, so decisions based on it are
// deterministic.
func (m *Message) Framed() int { return framed(m.Size(), len(m.Headers), m.Key, m.Schema) }

// Framed is like [Message.Framed].
func (m Ref) Framed() int { return framed(m.Size(), m.HeaderCount(), m.Key(), m.Schema()) }

func framed(size, headers int, key []byte, schema *Schema) int {
	size += frameBytes + headers*frameHeaderBytes
	if schema.IsKeyValue() {
		size += len(key)/3 + 6 // Base64, its padding and its flag
	}
	return size
}

// TooLargeError reports that a message exceeds the broker's size limit. It is
// passed to Slab.OnDone or returned by Publish. A retry cannot fix it.
type TooLargeError struct {
	Sequence int64 // of the message
	SubIndex uint16
	Err      error   // names topic, key, size, limit and remedy
	Excess   *Excess // may be nil
}

// Excess describes the size of a rejected message, as its broker counts it.
type Excess struct {
	Size  int
	Limit int // 0 if unknown

	// Rejects reports whether a later message is too large as well, and returns its size.
	// It must return false if leaving the message out could upset the broker's
	// deduplication. It is safe for concurrent use.
	Rejects func(Ref) (size int, rejected bool)
}

// TooLarge makes a TooLargeError for m.
func TooLarge(m *Message, err error) error {
	return &TooLargeError{Sequence: m.Sequence, SubIndex: m.SubIndex, Err: err}
}

func (e *TooLargeError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *TooLargeError) Unwrap() error { return e.Err }
