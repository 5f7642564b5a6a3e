package encode

import "github.com/binlogmq/binlogmq/sink"

// A slab is full at any of these limits. The row that fills it may exceed them.
const (
	slabBytes    = 56 << 10 // of values
	slabPayload  = 2 * slabBytes
	slabMessages = 4096
)

// Slab is a group of messages to publish in one call. The zero value is empty and ready.
type Slab struct {
	sink.Slab
	Rows  int64 // row changes, with or without messages
	Ended bool  // the transaction of earlier slabs' messages has ended; see Options.Transactional
}

// Preallocate gives an empty slab its whole buffer of values at once.
func (s *Slab) Preallocate() { s.Values = make([]byte, 0, slabBytes+slabBytes/8) }

func (s *Slab) full() bool {
	return len(s.Values) >= slabBytes || s.Payload() >= slabPayload || s.Len() >= slabMessages
}

// Reset empties the slab; see [sink.Slab.Reset].
func (s *Slab) Reset() {
	s.Slab.Reset()
	s.Rows, s.Ended = 0, false
}
