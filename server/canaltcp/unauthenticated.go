package canaltcp

import (
	"net"
	"slices"
	"sync"

	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

// unauthenticated tracks unauthenticated connections. Their number is capped so that
// connections that never log in cannot lock out other clients.
type unauthenticated struct {
	most int

	mu  sync.Mutex
	all []net.Conn // oldest first
}

// add registers a connection. If that exceeds the limit, it closes the oldest
// one and returns true.
func (s *unauthenticated) add(n net.Conn) bool {
	oldest := s.push(n)
	if oldest == nil {
		return false
	}
	_ = oldest.Close() // this ends its goroutines
	return true
}

// push registers a connection and returns the evicted one, if any.
func (s *unauthenticated) push(n net.Conn) net.Conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = append(s.all, n)
	if len(s.all) <= s.most {
		return nil
	}
	oldest := s.all[0]
	s.all = slices.Delete(s.all, 0, 1)
	return oldest
}

// welcome notes that the connection has logged in, or has ended.
func (s *unauthenticated) welcome(n net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = lists.Delete(s.all, n)
}
