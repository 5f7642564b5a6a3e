package connector

import "sync"

// A source evicts a dump connection when another one arrives with the same
// replica identity. An identity is derived from Options.Reader, which separates
// the Connectors of a destination, and from a slot, which separates the
// connections of one Connector.
//
// A Read or lookup takes the lowest free slot. Its extra connections add one of
// these offsets. Changing an offset changes an identity, so the source would
// keep a connection that an earlier release has orphaned.
const (
	rereadSlot   = 1 << 16 // rereads a prepared or large transaction
	scanSlot     = 1 << 17 // scans other parts of the binlog for DDL
	checkSlot    = 1 << 18 // a check, which must not evict a running process
	lookbackSlot = 1 << 20 // scans earlier files for temporary tables and triggers
)

// slots numbers the concurrent readers of a Connector.
type slots struct {
	mu   sync.Mutex
	used []bool
}

func (s *slots) take() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, u := range s.used {
		if !u {
			s.used[i] = true
			return i
		}
	}
	s.used = append(s.used, true)
	return len(s.used) - 1
}

func (s *slots) release(i int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.used[i] = false
}
