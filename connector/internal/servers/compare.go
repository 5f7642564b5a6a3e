package servers

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/dial"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

const (
	// leaveAfter is how long another server must be ahead before the stream reacts.
	leaveAfter = 15 * time.Second
	// How often the current address is dialed again while its server gets no changes.
	redialStalled = 2 * time.Second
	redialIdle    = time.Minute
	// maxSearchInterval spaces out searches in the binlog of a server without GTIDs.
	maxSearchInterval = 10 * time.Minute
)

// verdict is how another server compares with the one that is read.
type verdict int

const (
	stay     verdict = iota
	ahead            // it has all transactions, and gets more
	diverged         // it gets transactions that never arrive, but lacks others
	unknown          // it may be either; only its binlog can show which
)

// contest follows the comparison with one other server over time. It does no I/O.
type contest struct {
	since          time.Time   // when the other server got its lead; zero if it has none
	current, other Observation // at that time
}

// judge compares two observations, of which current is the later one.
func (c *contest) judge(current, other *Observation, now time.Time) verdict {
	byGTID := current.comparable(other)
	replaces := current.Replica.LeftGroup() && other.Replica.Group.Online // even if the group is idle
	lead := !other.Server.Is(current.Server) && !current.Replicating() && other.file != "" &&
		(current.Server.ReadOnly() || !other.Follows(current)) && // writes on a replica are no reason to leave its primary
		(!byGTID || replaces || !current.has(other.Executed))
	same := !c.since.IsZero() && current.Server.Is(c.current.Server) && other.Server.Is(c.other.Server)
	// It may still apply its relay log. Without GTIDs, any write may be the newer one.
	busy := same && !current.sameEnd(&c.current) && (current.Replica.Applying() || !byGTID)
	if !lead {
		*c = contest{}
		return stay
	}
	if !same || busy {
		*c = contest{now, *current, *other}
	}
	switch {
	case now.Sub(c.since) < leaveAfter:
		return stay
	case !byGTID:
		return unknown
	case other.has(current.Executed):
		return ahead
	case other.Replica.Group.Online && other.mayGetFromGroup(current.Executed, current.Server.UUID):
		return stay
	}
	return c.divergedIfLive(current, other)
}

// divergedIfLive keeps a former primary with a few lost transactions from raising an
// alarm for as long as it is listed.
func (c *contest) divergedIfLive(current, other *Observation) verdict {
	grows := !other.sameEnd(&c.other) && !other.Follows(current)
	if current.comparable(other) {
		grows = !current.Executed.Union(c.other.Executed).ContainsSet(other.Executed)
	}
	if grows || other.live() && !other.Follows(current) && !current.live() {
		return diverged
	}
	return stay
}

// rival watches one listed address on behalf of the primary reader.
type rival struct {
	w       *Watcher
	address string
	s       *source.SQLSession
	sv      *source.Server
	dialed  time.Time
	seen    Observation // of the current server, at the last comparison
	contest contest
	errant  errantWatch

	// The last search in its binlog.
	searched       Observation
	searchedAt     time.Time
	searchInterval time.Duration
	searchResult   verdict
}

// compareServers watches all addresses until ctx ends. Each has its own goroutine,
// because one that does not answer must not delay the others.
func (w *Watcher) compareServers(ctx context.Context) {
	w.list.Selector.forgetUnlisted(w.list.Addresses)
	var wg sync.WaitGroup
	for _, address := range w.list.Addresses {
		wg.Go(func() {
			r := &rival{w: w, address: address}
			defer r.disconnect()
			for retry.Sleep(ctx, w.period/2) == nil {
				if err := r.compare(ctx); err != nil && ctx.Err() == nil {
					w.list.Log.Debug("cannot compare the source's servers", "address", address, "error", err)
					r.disconnect()
					w.setDivergence(address, nil)
				}
			}
		})
	}
	wg.Wait()
}

func (r *rival) disconnect() {
	r.s.Close()
	r.s, r.contest = nil, contest{}
}

// connect reports whether there is another server at the address. The current address
// may lead to one by now, if it is a name or proxy that follows the primary.
func (r *rival) connect(ctx context.Context, current *Observation, idle bool) (found bool, err error) {
	if r.s == nil {
		interval := time.Duration(0)
		switch {
		case r.address != current.address:
		case !current.live():
			interval = redialStalled
		case idle && !current.Replicating():
			interval = redialIdle
		default:
			r.dialed = time.Now()
			return false, nil
		}
		if time.Since(r.dialed) < interval {
			return false, nil
		}
		r.dialed = time.Now()
		if r.s, r.sv, err = r.w.list.Dialer.Until(ctx, r.address, dial.AnyServer); err != nil {
			return false, err
		}
	}
	if r.address == current.address && r.sv.Is(current.Server) {
		r.disconnect()
	}
	return r.s != nil, nil
}

func (r *rival) compare(ctx context.Context) (err error) {
	w := r.w
	current, ok := w.observedSince(ctx, time.Now().Add(-2*w.period))
	if !ok {
		r.disconnect()
		return nil
	}
	idle := current.sameEnd(&r.seen)
	r.seen = current
	if found, err := r.connect(ctx, &current, idle); !found {
		w.setDivergence(r.address, nil)
		return err
	}
	other, err := w.list.Observe(ctx, r.s, r.sv)
	if err != nil {
		return err
	}
	// Only a later observation shows that the current server really lacks transactions.
	if current, ok = w.observedSince(ctx, time.Now()); !ok {
		return nil
	}
	read, caughtUp := w.readPosition()
	if caughtUp && !read.GTIDs.IsEmpty() && w.list.succeeds(&current, &other) && r.canServe(ctx, read, &other) == nil {
		w.list.Log.Info("following the switchover to the new primary", "address", current.address, "next", other.address)
		w.moveTo(&other)
		return nil
	}
	excused, err := w.list.Positions.On(r.s, other.Server).Excused(ctx, &read, other.Executed)
	if err != nil {
		return err
	}
	current.Executed = current.Executed.Subtract(excused)
	other.Executed = other.Executed.Subtract(r.errant.update(&current, &other))
	v, err := r.judge(ctx, &read, &current, &other)
	if err != nil {
		return err
	}
	if v == unknown || v == ahead && read.GTIDs.IsEmpty() {
		if v, err = r.search(ctx, read, &current, &other); err != nil {
			return err
		}
	} else {
		r.searchInterval = 0
	}
	if v == ahead && caughtUp { // what remains to be read is safest where it is
		if err := r.canServe(ctx, read, &other); err == nil {
			w.list.Log.Info("leaving a server that no longer receives changes", "address", current.address, "next", other.address)
			w.moveTo(&other)
			return nil
		} else if !binlog.IsStop(err) {
			return err
		}
		v = diverged
	}
	return r.report(ctx, v, &current, &other)
}

// judge is [contest.judge], but takes no lead for granted that may consist of uncommitted transactions.
// Those are the current server's, or else the other's own, which only MySQL's GTIDs leave out.
func (r *rival) judge(ctx context.Context, read *event.Position, current, other *Observation) (verdict, error) {
	v := r.contest.judge(current, other, time.Now())
	if r.w.list.formerPrimary().is(current.Server) && other.echoes(current, read) {
		return stay, nil
	}
	byCommits := current.comparable(other) && !other.Server.MariaDB
	if v == stay || byCommits {
		return v, nil
	}
	if hang, err := r.s.Hang(ctx, other.Server); hang != nil || err != nil {
		return stay, err
	}
	return v, nil
}

// observedSince waits for an observation of the current server that began after t. It
// gives up if the poller fails or the stream is disconnected.
func (w *Watcher) observedSince(ctx context.Context, t time.Time) (Observation, bool) {
	for range 20 {
		if o, ok := w.lastObservation(); !ok || o.at.After(t) {
			return o, ok
		}
		if retry.Sleep(ctx, w.period/8) != nil {
			break
		}
	}
	return Observation{}, false
}

// search compares servers without common GTIDs through the other server's binlog.
func (r *rival) search(ctx context.Context, read event.Position, current, other *Observation) (verdict, error) {
	if r.searchInterval > 0 && (other.sameEnd(&r.searched) || time.Since(r.searchedAt) < r.searchInterval) && r.searchResult != ahead {
		return r.searchResult, nil
	}
	result := r.contest.divergedIfLive(current, other)
	if read.GTIDs.IsEmpty() {
		_, more, err := r.w.list.Positions.On(r.s, other.Server).Translate(ctx, &event.Cursor{Position: read})
		switch permanent := binlog.IsStop(err); {
		case err == nil && more:
			result = ahead
		case err == nil:
			result = stay
		case !permanent:
			return stay, err
		}
	}
	r.searched, r.searchedAt, r.searchResult = *other, time.Now(), result
	if r.searchInterval = min(2*r.searchInterval, maxSearchInterval); result == stay || r.searchInterval == 0 {
		r.searchInterval = r.w.period // the first write after a switchover should count soon
	}
	return result, nil
}

// canServe returns why the stream cannot continue on the other server.
func (r *rival) canServe(ctx context.Context, read event.Position, other *Observation) error {
	if err := r.w.list.Diag.CheckLogging(other.Server); err != nil {
		return err
	}
	if problems, err := r.w.list.FindUnlogged(ctx, r.s, other.Server); err != nil || len(problems) > 0 {
		return errors.Join(append(problems, err)...)
	}
	if read.GTIDs.IsEmpty() {
		return nil // the search has found the position
	}
	return r.w.list.Positions.On(r.s, other.Server).CanResume(ctx, read)
}

func (r *rival) report(ctx context.Context, v verdict, current, other *Observation) error {
	if v != diverged {
		r.w.setDivergence(r.address, nil)
		return nil
	}
	end, err := r.w.list.Positions.On(r.s, other.Server).End(ctx)
	if err == nil {
		diverged := errcode.SourceDiverged.Errorf(
			"%s has transactions that do not reach %s, and the stream cannot move there without losing its position", other.address, current.address)
		// The stream has not stopped, so nothing else adds this to the status.
		advice := errcode.Advice{Action: "continue on " + other.address, Command: "binlogmq recover --choice snapshot", Fallback: true}
		r.w.setDivergence(r.address, &Divergence{End: end, Err: errcode.Advise(diverged, advice)})
	}
	return err
}

// moveTo ends the stream, so that it continues on another server.
func (w *Watcher) moveTo(other *Observation) {
	w.list.Selector.choose(other.address, other.Server.UUID)
	w.closeStream()
}

// setDivergence records that the server at address has diverged, or with nil that it
// has not, and logs when that changes.
func (w *Watcher) setDivergence(address string, d *Divergence) {
	switch was := w.list.Selector.setDivergence(address, d); {
	case d != nil && !was:
		w.list.Log.Error("the source's servers have diverged", "error", d.Err)
	case d == nil && was:
		w.list.Log.Info("the source's servers no longer diverge", "address", address)
	}
}
