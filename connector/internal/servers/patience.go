package servers

import (
	"context"
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/position"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

// attemptsWhileBehind is how often a server may lack published transactions without
// catching up. A promoted replica may need a moment.
const attemptsWhileBehind = 6

// Patience decides when a position that one server lacks is lost.
type Patience struct {
	list     *List
	stay     bool // do not choose another server
	attempts int
	last     Observation
}

// Patience returns a Patience for one reader or lookup. With stay, it chooses no other server.
func (l *List) Patience(stay bool) *Patience { return &Patience{list: l, stay: stay} }

// Judge returns err, or an error to retry if the position may yet be found.
func (w *Patience) Judge(ctx context.Context, s *source.Session, sv *source.Server, pos *event.Position, err error) error {
	stop, _ := errors.AsType[*binlog.StopError](err)
	if !position.IsLost(err) {
		if err == nil {
			w.attempts = 0
		}
		return err
	}
	if !w.stay {
		if other := w.list.findServerWith(ctx, *pos, s); other != (choice{}) {
			w.list.Selector.choose(other.address, other.uuid)
			return fmt.Errorf("%s: %s; continuing on %s", s.Address, stop.What, other.address)
		}
	}
	if !sv.WasNamed(pos.ServerUUID) && sv.ReadOnly() && w.list.Selector.missesAddress() {
		return fmt.Errorf("%s: %s; waiting until another address answers or this server is promoted", s.Address, stop.What)
	}
	if !position.IsBehind(err) {
		return err
	}
	if o, observeErr := w.list.Observe(ctx, s, sv); observeErr == nil {
		// Without a receiver, the delay is unknown, but the relay log is finite.
		delay, known := o.Replica.Delay()
		if o.mayGetFromGroup(pos.GTIDs, pos.ServerUUID) || o.Replica.Applying() && (delay > 0 || !known && !o.Replicating() && !o.sameEnd(&w.last)) {
			w.attempts = 0
		}
		w.last = o
	}
	if w.attempts++; w.attempts > attemptsWhileBehind {
		return err
	}
	return fmt.Errorf("%s: %s; waiting for replication", s.Address, stop.What)
}
