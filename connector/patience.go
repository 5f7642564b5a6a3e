package connector

import (
	"context"
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/event"
)

// attemptsWhileBehind is how often a server may lack published transactions without
// catching up. A promoted replica may need a moment.
const attemptsWhileBehind = 6

// behindError is a lost position that the server may still receive by replication.
type behindError struct{ error }

func (e *behindError) Unwrap() error { return e.error }

// patience decides when a position that one server lacks is lost.
type patience struct {
	stay     bool // do not choose another server
	attempts int
	last     observation
}

// judge returns err, or an error to retry if the position may yet be found.
func (w *patience) judge(ctx context.Context, p *positionChecker, pos *event.Position, err error) error {
	stop, _ := errors.AsType[*StopError](err)
	if !isLost(err) {
		if err == nil {
			w.attempts = 0
		}
		return err
	}
	if !w.stay {
		if other := p.c.findServerWith(ctx, *pos, p.s); other != (choice{}) {
			p.c.selector.choose(other.address, other.uuid)
			return fmt.Errorf("%s: %s; continuing on %s", p.s.Address, stop.What, other.address)
		}
	}
	if !p.sv.WasNamed(pos.ServerUUID) && p.sv.ReadOnly() && p.c.selector.missesAddress() {
		return fmt.Errorf("%s: %s; waiting until another address answers or this server is promoted", p.s.Address, stop.What)
	}
	if _, behind := errors.AsType[*behindError](err); !behind {
		return err
	}
	if o, observeErr := p.c.observe(ctx, p.s, p.sv); observeErr == nil {
		// Without a receiver, the delay is unknown, but the relay log is finite.
		delay, known := o.replica.Delay()
		if o.replica.Applying() && (delay > 0 || !known && !o.replicating() && !o.sameEnd(&w.last)) {
			w.attempts = 0
		}
		w.last = o
	}
	if w.attempts++; w.attempts > attemptsWhileBehind {
		return err
	}
	return fmt.Errorf("%s: %s; waiting for replication", p.s.Address, stop.What)
}

// isLost reports whether a server lacks a position that another one may have. Moving to
// another one would only hide unlogged transactions.
func isLost(err error) bool {
	lacks := errors.Is(err, event.ErrNoPosition) || errors.Is(err, event.ErrPurged)
	return lacks && !errors.Is(err, event.ErrUnlogged) && !errors.Is(err, event.ErrAnotherServer)
}

// withoutServerError ignores a refused dump, whose cause the stream reports if it matters.
func withoutServerError(err error) error {
	if _, refused := errors.AsType[*binlog.ServerError](err); refused {
		return nil
	}
	return err
}
