package connector

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/binlogmq/binlogmq/connector/internal/budget"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Selector chooses the server that a destination reads. All Connectors of a
// destination share one, so that they agree. It is safe for concurrent use.
type Selector struct {
	cursor func(context.Context) (event.Position, error)

	budget budget.Budget

	mu          sync.Mutex
	current     choice
	read        bool                   // a stream has run
	unreachable bool                   // an address did not answer when the current server was last missed
	diverged    map[string]*Divergence // by address
}

// choice names a server. Its address is "" if unknown.
type choice struct{ address, uuid string }

// Divergence describes a listed server that gets transactions which the stream misses.
type Divergence struct {
	Err error
	End event.Position // of that server's binlog
}

// NewSelector returns a Selector that prefers the server of the position which cursor
// returns. cursor may be nil, and may return an empty position.
func NewSelector(cursor func(context.Context) (event.Position, error)) *Selector {
	return &Selector{cursor: cursor, diverged: map[string]*Divergence{}}
}

// Prefer makes the server with that UUID the current one, because the cursors have
// been moved there. s may be nil.
func (s *Selector) Prefer(uuid string) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current.uuid != uuid {
		s.current = choice{uuid: uuid}
		clear(s.diverged)
	}
}

// Divergence returns one of the servers that have diverged, or nil. s may be nil.
func (s *Selector) Divergence() *Divergence {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.diverged) == 0 {
		return nil
	}
	return s.diverged[slices.Min(slices.Collect(maps.Keys(s.diverged)))]
}

func (s *Selector) setDivergence(address string, d *Divergence) (was bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	was = s.diverged[address] != nil
	if delete(s.diverged, address); d != nil {
		s.diverged[address] = d
	}
	return was
}

// forgetUnlisted ends the divergence of servers that a reload has removed.
func (s *Selector) forgetUnlisted(addresses []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.diverged, func(address string, _ *Divergence) bool { return !slices.Contains(addresses, address) })
}

func (s *Selector) chosen() choice {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current
}

func (s *Selector) choose(address, uuid string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.current = choice{address, uuid}
}

// reading records that the primary reader streams from a server.
func (s *Selector) reading(address, uuid string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.current, s.read = choice{address, uuid}, true
	delete(s.diverged, address)
}

func (s *Selector) hasRead() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.read
}

func (s *Selector) noteUnreachable(some bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unreachable = some
}

func (s *Selector) missesAddress() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unreachable
}

// orSaved returns pos, or if that is empty the position of the saved cursors.
func (s *Selector) orSaved(ctx context.Context, pos event.Position) event.Position {
	if pos.ServerUUID == "" && pos.GTIDs.IsEmpty() && s.cursor != nil {
		pos, _ = s.cursor(ctx) // recovery reports a store that fails
	}
	return pos
}

// redials is how often an address is dialed in search of one server, because a proxy
// may spread connections over several.
const redials = 8

// dialSame connects to the server sv at addr.
func (c *Connector) dialSame(ctx context.Context, addr string, sv *source.Server) (*source.Session, error) {
	s, found, err := c.dialUntil(ctx, addr, sv.Is)
	if err == nil && !sv.Is(found) {
		s.Close()
		return nil, errcode.SourceUnreachable.Errorf("%s leads to server %s, but the stream comes from %s; "+
			"fix: unless this is a failover, make each source.address lead to one server at a time", addr, found.UUID, sv.UUID)
	}
	return s, err
}

// dialUntil returns a session of a wanted server at addr, or else of the last that answered.
func (c *Connector) dialUntil(ctx context.Context, addr string, wanted func(*source.Server) bool) (*source.Session, *source.Server, error) {
	for attempt := 1; ; attempt++ {
		s, err := c.dial(ctx, addr)
		if err != nil {
			return nil, nil, err
		}
		sv, err := s.Server(ctx)
		if err == nil && (attempt == redials || wanted(sv)) {
			return s, sv, nil
		}
		if s.Close(); err != nil {
			return nil, nil, err
		}
	}
}
