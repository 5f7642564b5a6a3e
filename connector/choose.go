package connector

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

// connect opens a session on the server that the destination reads, or should.
func (c *Connector) connect(ctx context.Context) (*source.Session, *source.Server, error) {
	return c.connectFor(ctx, event.Position{})
}

// connectFor prefers the current server, or at first the one of pos or of the saved
// cursors. If that does not answer, it takes the best of the others.
func (c *Connector) connectFor(ctx context.Context, pos event.Position) (*source.Session, *source.Server, error) {
	wanted := c.selector.chosen()
	if wanted.uuid == "" {
		pos = c.selector.orSaved(ctx, pos)
		wanted.uuid = pos.ServerUUID
	}
	addresses := c.opt.Addresses
	if i := slices.Index(addresses, wanted.address); i > 0 {
		addresses = slices.Concat(addresses[i:i+1], addresses[:i], addresses[i+1:])
	}
	isWanted := func(sv *source.Server) bool { return wanted.uuid == "" || sv.WasNamed(wanted.uuid) }
	var others []candidate
	var errs []error
	defer func() {
		for _, other := range others {
			other.s.Close()
		}
	}()
	for _, addr := range addresses {
		s, sv, err := c.connectAt(ctx, addr, isWanted)
		switch {
		case ctx.Err() != nil:
			s.Close()
			return nil, nil, ctx.Err()
		case err != nil:
			errs = append(errs, err)
		case isWanted(sv):
			c.selector.choose(addr, sv.UUID)
			return s, sv, nil
		default:
			others = append(others, candidate{s: s, sv: sv})
		}
	}
	c.selector.noteUnreachable(len(errs) > 0)
	if len(others) == 0 {
		return nil, nil, c.unreachable(errs)
	}
	i := c.best(ctx, others, c.selector.orSaved(ctx, pos))
	best := others[i]
	others = slices.Delete(others, i, i+1)
	c.diag.lastServer.Store(best.sv)
	if best.holds {
		c.selector.choose(best.s.Address, best.sv.UUID)
	}
	return best.s, best.sv, nil
}

// connectAt opens a session on a server that logs row changes.
func (c *Connector) connectAt(ctx context.Context, addr string, wanted func(*source.Server) bool) (*source.Session, *source.Server, error) {
	s, sv, err := c.dialUntil(ctx, addr, wanted)
	if err != nil {
		return nil, nil, err
	}
	c.diag.learnAccount(ctx, s)
	c.diag.lastServer.Store(sv)
	if err := c.diag.checkLogging(sv); err != nil {
		s.Close()
		return nil, nil, c.outageIfBinlogOff(err)
	}
	return s, sv, nil
}

func anyServer(*source.Server) bool { return true }

// candidate is a server that could take the place of the one that was read.
type candidate struct {
	s     *source.Session
	sv    *source.Server
	holds bool // its GTIDs include the position
}

// best returns the index of the first candidate that has the position and gets new
// transactions, or else of the one that comes closest.
func (c *Connector) best(ctx context.Context, candidates []candidate, pos event.Position) (best int) {
	top := -1
	for i := range candidates {
		o, err := c.observe(ctx, candidates[i].s, candidates[i].sv)
		if err != nil {
			continue
		}
		rank := 0
		if candidates[i].holds = !pos.GTIDs.IsEmpty() && !o.server.NumbersLocally() && o.has(pos.GTIDs); candidates[i].holds {
			rank += 2
		}
		if o.live() {
			rank++
		}
		if rank > top {
			best, top = i, rank
		}
	}
	return best
}

// unreachable returns the error for a source without a usable address. It is permanent
// only if each error is.
func (c *Connector) unreachable(errs []error) error {
	if len(errs) == 1 {
		return errs[0]
	}
	for _, err := range errs {
		if _, permanent := errors.AsType[*StopError](c.diag.classify(err)); !permanent {
			return errors.New(joined(errs))
		}
	}
	return errors.Join(errs...)
}

func joined(errs []error) string {
	var s []string
	for _, e := range errs {
		s = append(s, e.Error())
	}
	return strings.Join(s, "; ")
}

// findServerWith returns another listed server from which pos can be read, if any.
func (c *Connector) findServerWith(ctx context.Context, pos event.Position, not *source.Session) choice {
	for _, addr := range c.opt.Addresses {
		if addr == not.Address {
			continue
		}
		s, sv, err := c.dialUntil(ctx, addr, anyServer)
		if err != nil {
			continue
		}
		usable := c.diag.checkLogging(sv) == nil && c.checkPositionAt(ctx, s, sv, pos) == nil
		if s.Close(); usable {
			return choice{addr, sv.UUID}
		}
	}
	return choice{}
}

// leave ends the stream, so that it continues on another server.
func (c *Connector) leave(current, other *observation) {
	c.log.Warn("leaving a server that no longer receives changes", "address", current.address, "next", other.address)
	c.selector.choose(other.address, other.server.UUID)
	c.state.closeStream()
}

// setDivergence records that the server at address has diverged, or with nil that it
// has not, and logs when that changes.
func (c *Connector) setDivergence(address string, d *Divergence) {
	switch was := c.selector.setDivergence(address, d); {
	case d != nil && !was:
		c.log.Error("the source's servers have diverged", "error", d.Err)
	case d == nil && was:
		c.log.Info("the source's servers no longer diverge", "address", address)
	}
}
