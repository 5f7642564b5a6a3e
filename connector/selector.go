package connector

import (
	"context"
	"sync"

	"github.com/binlogmq/binlogmq/connector/internal/budget"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/errcode"
)

// Selector chooses the server that a destination reads. All Connectors of a
// destination share one, so that they agree. It is safe for concurrent use.
type Selector struct {
	cursor func(context.Context) (event.Position, error)

	budget budget.Budget

	mu sync.Mutex
}

// NewSelector returns a Selector that prefers the server of the position which cursor
// returns. cursor may be nil, and may return an empty position.
func NewSelector(cursor func(context.Context) (event.Position, error)) *Selector {
	return &Selector{cursor: cursor}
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
