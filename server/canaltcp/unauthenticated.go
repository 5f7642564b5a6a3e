package canaltcp

import (
	"container/list"
	"net"
	"sync"
)

// unauthenticated tracks unauthenticated connections. Their number is capped so that
// connections that never log in cannot lock out other clients.
type unauthenticated struct {
	most int

	mu  sync.Mutex
	all list.List // of net.Conn, oldest first
	at  map[net.Conn]*list.Element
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
	if s.at == nil {
		s.at = map[net.Conn]*list.Element{}
	}
	s.at[n] = s.all.PushBack(n)
	if s.all.Len() <= s.most {
		return nil
	}
	oldest := s.all.Remove(s.all.Front()).(net.Conn)
	delete(s.at, oldest)
	return oldest
}

// welcome notes that the connection has logged in, or has ended.
func (s *unauthenticated) welcome(n net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.at[n]; e != nil {
		s.all.Remove(e)
		delete(s.at, n)
	}
}
