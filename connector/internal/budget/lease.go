package budget

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// Scan is how many connections the scan of a table without a key cannot do without.
const Scan = 2

// maxIdle is how long an unused connection stays open while its owner uses others.
const maxIdle = 10 * time.Second

// Conn is a reader's connection.
type Conn interface {
	// Origin says where the connection leads.
	Origin() Origin
	// Close must not block, and must be safe while the connection is in use.
	Close()
}

// Origin describes the server of a Conn.
type Origin struct {
	Address, UUID string
	Limit         int // the account's concurrent connections; 0: unlimited
}

// Request asks for a connection.
type Request struct {
	Owner any    // idle connections are reused only by their owner, except at the limit
	UUID  string // of the server; "" accepts any

	// Open connects to that server. It must pass ctx to [Budget.Dial].
	Open func(ctx context.Context, uuid string) (Conn, error)
}

// state is what a lease is used for, in the order in which the stream takes leases.
type state uint8

const (
	idle    state = iota
	spare         // kept for the stream during a scan
	busy          // a query that can be repeated
	opening       // becomes busy
	pinned        // a scan, which cannot resume
)

// Lease is a reader's right to one connection.
type Lease struct {
	Conn Conn

	budget  *Budget
	dials   int  // Budget.dials when it was opened
	refused bool // belongs to the goroutine that opens Conn

	// Budget.mu guards these.
	owner     any
	origin    Origin
	state     state
	idleSince time.Time
	revoked   bool
}

// at reports whether the lease may count against the limit of addr.
func (l *Lease) at(addr string) bool { return l.state == opening || l.origin.Address == addr }

// Release ends the use of the connection, and closes it unless it is reusable. It
// reports whether the connection was closed for the stream in the meantime.
func (l *Lease) Release(reusable bool) (revoked bool) {
	l.budget.update(func() {
		if revoked = l.revoked; reusable {
			l.state, l.idleSince = idle, time.Now()
		} else {
			l.budget.drop(l)
		}
	})
	return revoked
}

// drop closes a lease, unless that has happened.
func (b *Budget) drop(l *Lease) {
	i := slices.Index(b.leases, l)
	if i < 0 {
		return
	}
	if b.leases = slices.Delete(b.leases, i, i+1); l.Conn != nil {
		l.Conn.Close()
		b.closedAt = time.Now()
	}
	b.notify()
}

// dropIdle closes the idle connections that match, and reports whether there were any.
func (b *Budget) dropIdle(match func(*Lease) bool) (found bool) {
	for _, l := range slices.Clone(b.leases) {
		if l.state == idle && match(l) {
			b.drop(l)
			found = true
		}
	}
	return found
}

// CloseIdle closes the connections that owner is not using.
func (b *Budget) CloseIdle(owner any) {
	b.update(func() { b.dropIdle(func(l *Lease) bool { return l.owner == owner }) })
}

// reuse takes the idle connection that was used last, so that surplus ones expire.
func (b *Budget) reuse(r Request) (last *Lease) {
	for _, l := range b.leases {
		if l.state == idle && l.owner == r.Owner && (r.UUID == "" || l.origin.UUID == r.UUID) && (last == nil || l.idleSince.After(last.idleSince)) {
			last = l
		}
	}
	if last != nil {
		last.state = busy
	}
	b.dropIdle(func(l *Lease) bool { return l.owner == r.Owner && (last == nil || time.Since(l.idleSince) > maxIdle) })
	return last
}

// takeIdle makes room for a request at the limit, and reports whether it could. It passes another
// owner's connection on, because readers that take turns would otherwise log in for each query.
// If the stream has dialed since that was opened, the source may have changed, so it is closed.
func (b *Budget) takeIdle(r Request) bool {
	i := slices.IndexFunc(b.leases, func(l *Lease) bool { return l.state == idle })
	if i < 0 {
		return false
	}
	l := b.leases[i]
	l.owner = r.Owner
	if l.dials != b.dials {
		b.drop(l)
	}
	return true
}

// open dials for a new lease, and releases b.mu meanwhile.
func (b *Budget) open(ctx context.Context, r Request) (_ *Lease, refused bool, _ error) {
	l := &Lease{budget: b, owner: r.Owner, dials: b.dials, state: opening}
	b.leases = append(b.leases, l)
	b.mu.Unlock()
	conn, err := r.Open(context.WithValue(ctx, b, l), r.UUID)
	b.mu.Lock()
	if err != nil {
		b.drop(l)
		return nil, l.refused, err
	}
	l.Conn, l.origin, l.state = conn, conn.Origin(), busy
	b.address, b.account = l.origin.Address, l.origin.Limit
	b.notify()
	return l, false, nil
}

// Acquire returns a connection for a query that can be repeated. At the limit, it
// waits for one that is in use. It fails if snapshots cannot get any.
func (b *Budget) Acquire(ctx context.Context, r Request) (*Lease, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.acquire(ctx, r, false, func(*Lease) bool { return true })
}

// acquire returns a busy lease. After a refusal, it waits as long as there is a lease
// that awaited accepts. A scan ignores the known limits, because its spare
// connections stand for the stream's share.
func (b *Budget) acquire(ctx context.Context, r Request, scan bool, awaited func(*Lease) bool) (*Lease, error) {
	var refusal error
	for redials := 0; ctx.Err() == nil; {
		if b.reclaiming > 0 || b.gathering && !scan {
			_ = b.wait(ctx)
			continue
		}
		if l := b.reuse(r); l != nil {
			return l, nil
		}
		if b.full() && b.takeIdle(r) {
			continue
		}
		if b.full() && (!scan || refusal != nil) && slices.ContainsFunc(b.leases, awaited) {
			_ = b.wait(ctx)
			continue
		}
		l, refused, err := b.open(ctx, r)
		switch {
		case !refused:
			return l, err
		case b.settling() && redials < settleRedials:
			redials++
			b.mu.Unlock()
			_ = retry.Sleep(ctx, redialPause)
			b.mu.Lock()
			continue
		}
		b.learn()
		if refusal = err; !slices.ContainsFunc(b.leases, awaited) {
			return nil, &limitError{errcode.SourceConnectionLimit.Wrap(refusal)}
		}
	}
	return nil, context.Cause(ctx)
}

// ErrLimit is in the chain of an error that says that snapshots cannot get the
// connections they need.
var ErrLimit = errors.New("connection limit")

type limitError struct{ error }

func (e *limitError) Unwrap() []error { return []error{e.error, ErrLimit} }

// AcquireScan returns all connections of a scan, which lead to one server. The stream
// leaves the first [Scan] of them alone. The others, at least one, keep room for the
// stream, and are closed when it needs that.
//
// At the limit, AcquireScan waits for other queries and scans. It fails if the
// connections do not fit without them.
func (b *Budget) AcquireScan(ctx context.Context, r Request) ([]*Lease, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for others := -1; ; {
		for b.gathering || b.count(pinned) == others {
			if err := b.wait(ctx); err != nil {
				return nil, err
			}
		}
		others = b.count(pinned)
		leases, err := b.gather(ctx, r)
		if others == 0 || !errors.Is(err, ErrLimit) {
			return leases, err
		}
	}
}

// gather acquires the leases of one scan. Nobody else acquires any meanwhile, so two
// scans never wait for each other's.
func (b *Budget) gather(ctx context.Context, r Request) (held []*Lease, err error) {
	b.gathering = true
	defer func() {
		b.gathering = false
		b.notify()
	}()
	transient := func(l *Lease) bool { return l.state != pinned && l.state != spare && !slices.Contains(held, l) }
	for len(held) < Scan+b.reserve() {
		l, err := b.acquire(ctx, r, true, transient)
		if err != nil {
			for _, l := range held {
				l.state, l.idleSince = idle, time.Now()
			}
			return nil, err
		}
		r.UUID = l.origin.UUID
		held = append(slices.DeleteFunc(held, func(l *Lease) bool { return l.revoked }), l)
	}
	for i, l := range held {
		if l.state = spare; i < Scan {
			l.state = pinned
		}
	}
	return held, nil
}

func (b *Budget) count(s state) (n int) {
	for _, l := range b.leases {
		if l.state == s {
			n++
		}
	}
	return n
}
