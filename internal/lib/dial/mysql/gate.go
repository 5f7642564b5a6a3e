package mysql

import (
	"context"
	"maps"
	"sync"
	"time"
)

const (
	firstPause           = time.Second
	longestAccountPause  = 5 * time.Minute
	longestEndpointPause = 30 * time.Minute // under 60 handshakes on the first day
	longestProbe         = time.Hour
	forgetAfter          = time.Hour // for a pause that no login has matched since its end

	// staleAfter is longer than a reader's backoff, so that each reader sees a new refusal in time.
	staleAfter = 20 * time.Second

	// After this many refused passwords of one account, the next ones count as generated.
	mostPasswords = 8

	// untestedHandshakes limits the TLS handshakes that can fail at once before the first refusal is known.
	untestedHandshakes = 16
)

// logins is the gate of this process.
var logins = loginGate{pauses: map[scope]*pause{}, hosts: map[string]*host{}}

// PauseID stands for the pauses among the stops of a request to retry. No real stop has that ID.
const PauseID = "login-pause"

// EndPauses makes the next attempt of each pause due now. If that is refused too, the pause keeps doubling.
// Old servers whose TLS has failed get another chance too, and no login waits for its turn.
func EndPauses() {
	brokenTLS.Clear()
	accounts.clear()
	logins.mu.Lock()
	defer logins.mu.Unlock()
	for _, p := range logins.pauses {
		p.until = time.Now()
		p.probe = nil
	}
}

// scope identifies a login, or without an account all logins at an endpoint.
type scope struct {
	address    string
	tls        string // a digest of the files and settings; "" if TLS is off
	hasAccount bool
	user       string
	password   string // "" if it is generated
}

func (s scope) endpoint() scope { return scope{address: s.address, tls: s.tls} }

func (s scope) sameAccount(other scope) bool {
	return other.hasAccount && other.address == s.address && other.user == s.user
}

// pause is the state of a scope whose logins need a probe.
type pause struct {
	err       error
	refusedAt time.Time // zero if only another password of the account was refused
	failures  int       // that the server may hold against the account
	length    time.Duration
	until     time.Time
	probe     *probe // in flight, or nil
}

type probe struct {
	began time.Time
	done  chan struct{}
}

// host limits the concurrent TLS handshakes with one address.
type host struct {
	working scope // the endpoint of the last attempt, if its TLS worked
	slots   chan struct{}
}

// loginGate decides which logins may reach a server. It is safe for concurrent use.
type loginGate struct {
	mu     sync.Mutex
	pauses map[scope]*pause
	hosts  map[string]*host
}

// account returns the failures of an account since its last login, and how many passwords they had.
// The caller holds mu.
func (g *loginGate) account(s scope) (failures, passwords int) {
	for other, p := range g.pauses {
		if s.sameAccount(other) && p.failures > 0 {
			failures += p.failures
			passwords++
		}
	}
	return failures, passwords
}

// blocking returns the pauses that match a login. Any password of an account with failures needs a probe,
// because the server delays even the correct one. The caller holds mu.
func (g *loginGate) blocking(s scope) map[scope]*pause {
	failures, passwords := g.account(s)
	if g.pauses[s] == nil && passwords >= mostPasswords {
		s.password = ""
	}
	if g.pauses[s] == nil && failures > 0 {
		g.pauses[s] = &pause{until: time.Now()}
	}
	found := map[scope]*pause{}
	for _, key := range []scope{s.endpoint(), s} {
		if p := g.pauses[key]; p != nil {
			found[key] = p
		}
	}
	return found
}

// pass returns nil once a login may be tried. It waits only for a probe, which it starts with try if one is due.
func (g *loginGate) pass(ctx context.Context, s scope, timeout time.Duration, try func(timeout time.Duration) error) error {
	for {
		pending, err := g.decide(s, timeout, try)
		if pending == nil {
			return err
		}
		var impatient <-chan time.Time // without a refusal to report, wait for the answer
		if err != nil {
			impatient = time.After(time.Until(pending.began.Add(timeout)))
		}
		select {
		case <-pending.done:
		case <-impatient:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// decide returns the probe to wait for, and the error that applies without its answer. Both may be nil.
func (g *loginGate) decide(s scope, timeout time.Duration, try func(time.Duration) error) (pending *probe, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	pauses := g.blocking(s)
	var last *pause // the one that ends last
	for key, p := range pauses {
		if last == nil || p.until.After(last.until) {
			last = p
			err = p.report(key)
		}
		if p.probe != nil {
			pending = p.probe
		}
	}
	if last == nil || time.Now().Before(last.until) {
		return nil, err
	}
	if pending != nil {
		return pending, err
	}
	started := &probe{began: time.Now(), done: make(chan struct{})}
	for _, p := range pauses {
		p.probe = started
	}
	failures, _ := g.account(s)
	for ; failures > 0 && timeout < longestProbe; failures-- {
		timeout *= 2
	}
	go func() {
		defer close(started.done)
		g.finish(started, s, pauses, try(timeout))
	}()
	return started, err
}

// report returns the error for a login that the pause holds back.
func (p *pause) report(s scope) error {
	if p.refusedAt.IsZero() {
		return p.err
	}
	return &Refusal{Err: p.err, OfAccount: s.hasAccount, Stale: time.Since(p.refusedAt) > staleAfter, NextAttempt: p.until}
}

// finish records the result of a probe, and schedules the next one for the pauses that remain.
func (g *loginGate) finish(ended *probe, s scope, pauses map[scope]*pause, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for key := range pauses {
		if key.hasAccount {
			s = key
		}
	}
	result := g.learn(s, err)
	for key, p := range pauses {
		if p.probe != ended {
			continue // EndPauses has asked for a newer answer
		}
		p.probe = nil
		p.until = time.Now().Add(firstPause)
		if result == unanswered && key.hasAccount {
			p.failures++
		}
		if p.refusedAt.IsZero() {
			p.err = err
		} else if result != notTried {
			p.lengthen(key)
		}
	}
}

func (p *pause) lengthen(s scope) {
	longest := longestEndpointPause
	if s.hasAccount {
		longest = longestAccountPause
	}
	p.length = min(max(2*p.length, firstPause), longest)
	p.until = time.Now().Add(p.length)
}

// record notes the result of a login that was no probe, and returns the error for its caller.
// Such logins may fail together, so they start a pause but do not lengthen it.
func (g *loginGate) record(s scope, err error) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch g.learn(s, err) {
	case accountRefused:
	case endpointRefused:
		s = s.endpoint()
	default:
		return err
	}
	return g.pauses[s].report(s)
}

// learn starts and ends pauses according to the result of any login. The caller holds mu.
func (g *loginGate) learn(s scope, err error) outcome {
	maps.DeleteFunc(g.pauses, func(_ scope, p *pause) bool { return p.probe == nil && time.Since(p.until) > forgetAfter })
	result := outcomeOf(err)
	var working scope
	switch result {
	case accepted:
		working = s.endpoint()
		delete(g.pauses, s)
		for other, p := range g.pauses {
			if s.sameAccount(other) {
				p.failures = 0
			}
		}
	case accountRefused:
		working = s.endpoint()
		g.refuse(s, err).failures++
	case endpointRefused:
		g.refuse(s.endpoint(), err)
	}
	delete(g.pauses, working)
	if h := g.hosts[s.address]; h != nil {
		h.working = working
	}
	return result
}

// refuse keeps the first error of a pause, unless the server names another cause. The caller holds mu.
func (g *loginGate) refuse(s scope, err error) *pause {
	p := g.pauses[s]
	if p == nil {
		p = new(pause)
		p.lengthen(s)
		g.pauses[s] = p
	}
	otherCause := ServerCode(err) != ServerCode(p.err) && !followsRefusals(err)
	if p.refusedAt.IsZero() || otherCause {
		p.err = err
	}
	p.refusedAt = time.Now()
	return p
}

// holds reports whether a login still waits for the attempt that was announced for next.
func (g *loginGate) holds(s scope, next time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, p := range g.blocking(s) {
		if p.until.Equal(next) {
			return p.probe != nil || time.Now().Before(next)
		}
	}
	return false
}

// takeSlot waits until few enough handshakes are in flight, unless the endpoint's TLS is known to work.
// Otherwise a hundred destinations that start with a wrong CA file would get the host blocked at once.
func (g *loginGate) takeSlot(ctx context.Context, s scope) (release func(), err error) {
	g.mu.Lock()
	h := g.hosts[s.address]
	if h == nil {
		h = &host{slots: make(chan struct{}, untestedHandshakes)}
		g.hosts[s.address] = h
	}
	works := h.working == s.endpoint()
	g.mu.Unlock()
	if s.tls == "" || works {
		return func() {}, nil
	}
	select {
	case h.slots <- struct{}{}:
		return func() { <-h.slots }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
