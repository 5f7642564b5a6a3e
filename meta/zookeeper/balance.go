package zookeeper

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/binlogmq/binlogmq/internal/lib/cluster"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/wake"
	"github.com/binlogmq/binlogmq/meta/internal/placement"
)

// balance distributes destinations among processes. Each process advertises its
// destinations in its own node, reads the owners, and computes the same
// assignment with placement.Assign.
type balance struct {
	s     *Store
	wake  chan struct{}
	ended chan struct{}

	mu       sync.Mutex
	offered  []string             // destinations that this process has asked for; only appended to
	turns    map[string]bool      // destinations that this process is to take now
	by       map[string]owner     // who owns the others
	changed  chan struct{}        // closed when turns or by change
	declined map[string]bool      // permanently
	released map[string]bool      // by an operator; true: another process has had it since
	unowned  map[string]time.Time // since when

	// Of the loop alone.
	stability  placement.Stability
	told       string
	restricted bool // no node is left that was created without a login
}

func newBalance(s *Store) *balance {
	return &balance{
		s: s, wake: s.hub.listener(), ended: make(chan struct{}), changed: make(chan struct{}),
		offered: slices.Clone(s.opt.Destinations),
		turns:   map[string]bool{}, by: map[string]owner{}, declined: map[string]bool{}, released: map[string]bool{}, unowned: map[string]time.Time{},
	}
}

// Node implements meta.Directory.
func (s *Store) Node() string { return s.opt.Node }

// Roster is for package engine. Other programs have no use for it.
func (s *Store) Roster() *cluster.Roster { return s.roster }

// Owner implements meta.Directory.
func (s *Store) Owner(destination string) string {
	if s.balance == nil {
		return ""
	}
	_, by, _ := s.balance.turn(destination)
	return by.Node
}

// offer makes this process a candidate for a destination, which may be new.
func (b *balance) offer(destination string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.offered = lists.AppendNew(b.offered, destination)
	delete(b.declined, destination)
	wake.Up(b.wake)
}

func (b *balance) destinations() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.offered
}

// Decline implements meta.Placement.
func (s *Store) Decline(destination string) { s.setDeclined(destination, true) }

func (s *Store) setDeclined(destination string, declined bool) {
	if b := s.balance; b != nil {
		b.mu.Lock()
		b.declined[destination] = declined
		b.mu.Unlock()
		wake.Up(b.wake)
	}
}

// release gives a destination up by an operator's order: until another process has had it, or none takes it, this one does not.
func (s *Store) release(l *lease, why string) {
	if b := s.balance; b != nil {
		b.mu.Lock()
		b.released[l.destination] = false
		b.turns[l.destination] = false
		b.mu.Unlock()
		wake.Up(b.wake)
	}
	l.ask(why)
}

// turn reports whether this process should take the destination, or else its
// owner. changed is closed when the answer may have changed.
func (b *balance) turn(destination string) (mine bool, by owner, changed <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.turns[destination], b.by[destination], b.changed
}

func (b *balance) run(ctx context.Context) {
	defer close(b.ended)
	began, hadSession := time.Now(), false
	for {
		hadSession = hadSession || b.s.conn.SessionID() != 0 // before the look, which may fail just before the session begins
		err := b.look(ctx)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			b.told = ""
			b.s.tries.Succeeded()
		case b.told == err.Error():
		case unreachable(err) && !hadSession && time.Since(began) < b.s.opt.SessionTimeout.Value(): // the first connection is still being made
		case unreachable(err):
			b.s.tries.Failed(b.s.log, "ZooKeeper is unreachable; leases will expire", b.s.explain(err, b.s.root))
		default:
			b.told = err.Error()
			b.s.log.Error("failed to assign destinations", "error", err)
		}
		pause := b.s.opt.SessionTimeout.Value() / 4
		if left := b.s.opt.RebalanceDelay.Value() - b.stability.Age(time.Now()); left > 0 {
			pause = min(pause, left+time.Millisecond)
		}
		if b.s.await(ctx, pause, b.wake, nil) != nil {
			return
		}
	}
}

// look reads the cluster state and updates the assignment.
func (b *balance) look(ctx context.Context) error {
	session := b.s.conn.SessionID()
	if err := b.join(ctx, session); err != nil {
		return err
	}
	members, _, err := b.s.readMembers(ctx)
	if err == nil && b.s.opt.Auth != nil && !b.restricted {
		b.restricted, err = b.s.restrictState(ctx)
	}
	if err != nil {
		return err
	}
	owners, names, err := b.s.readOwners(ctx, allDestinations(members, b.destinations()))
	if err != nil {
		return err
	}
	// A node notes a stop before it releases the lease, so read the notes after the owners.
	_, nodes, err := b.s.readMembers(ctx)
	if err != nil {
		return err
	}
	leases := map[string]cluster.Lease{}
	for d, owner := range owners {
		leases[d] = cluster.Lease{Session: owner, Term: names[d].Epoch}
	}
	view := cluster.NewView(session, nodes, leases)
	b.s.roster.SetView(view)
	b.stability.Observe(members, time.Now())
	targets := placement.Assign(placement.KeepStops(members, view), owners)
	b.decide(session, targets, owners, names)
	b.move(session, targets, owners)
	for d, owner := range owners {
		if owner == session && targets[d] != session {
			if err := b.s.clean(ctx, d); err != nil {
				return err
			}
		}
	}
	return nil
}

// join keeps this process's node.
func (b *balance) join(ctx context.Context, session int64) error {
	if session == 0 {
		return zk.ErrNoServer
	}
	s := b.s
	if err := s.ensure(ctx, s.nodes(), s.acl); err != nil {
		return err
	}
	d := memberData{Node: s.opt.Node, Weight: *s.opt.Weight, Destinations: []string{}, Notes: []byte(s.roster.Encode(session))}
	b.mu.Lock()
	for _, name := range b.offered {
		if _, released := b.released[name]; !released && !b.declined[name] && !s.roster.IsLastResort(name) {
			d.Destinations = append(d.Destinations, name)
		}
	}
	b.mu.Unlock()
	text, err := json.Marshal(d)
	if err != nil {
		return err
	}
	at := s.nodes() + "/" + strconv.FormatUint(uint64(session), 16)
	n, _, err := s.watched(ctx, at)
	switch {
	case errors.Is(err, zk.ErrNoNode):
		_, err = call(ctx, s, func() (string, error) { return s.conn.Create(at, text, zk.FlagEphemeral, s.acl) })
		if errors.Is(err, zk.ErrNodeExists) { // an answer was lost
			err = nil
			wake.Up(b.wake)
		}
	case err == nil && string(n.data) != string(text):
		_, err = call(ctx, s, func() (*zk.Stat, error) { return s.conn.Set(at, text, -1) })
	}
	if err != nil {
		return s.explain(err, at)
	}
	return nil
}

// readMembers reads the nodes of all processes.
func (s *Store) readMembers(ctx context.Context) (members []placement.Member, nodes []cluster.Node, err error) {
	names, err := s.watchedChildren(ctx, s.nodes())
	if err != nil {
		return nil, nil, s.explain(err, s.nodes())
	}
	slices.Sort(names)
	for _, name := range names {
		at := s.nodes() + "/" + name
		n, _, err := s.watched(ctx, at)
		if errors.Is(err, zk.ErrNoNode) {
			continue
		}
		if err != nil {
			return nil, nil, s.explain(err, at)
		}
		m, notes, err := parseMember(n.data)
		if err != nil || n.stat.EphemeralOwner == 0 {
			s.log.Warn("invalid member node", "hint", "delete the node", "node", at, "error", err)
			continue
		}
		m.Session = n.stat.EphemeralOwner
		members = append(members, m)
		nodes = append(nodes, cluster.Node{Session: m.Session, Name: m.Name, Notes: notes})
	}
	return members, nodes, nil
}

// allDestinations returns the distinct destinations of all members and this
// process. Every process needs the owners of all of them, or processes with
// different lists would compute different assignments.
func allDestinations(members []placement.Member, own []string) []string {
	all := slices.Clone(own)
	for i := range members {
		all = slices.AppendSeq(all, maps.Keys(members[i].Destinations))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// readOwners reads whose session owns each of the destinations, and how it names itself.
func (s *Store) readOwners(ctx context.Context, destinations []string) (sessions map[string]int64, owners map[string]owner, err error) {
	sessions, owners = map[string]int64{}, map[string]owner{}
	for _, d := range destinations {
		n, _, err := s.watched(ctx, s.owner(d))
		if errors.Is(err, zk.ErrNoNode) {
			continue
		}
		if err != nil {
			return nil, nil, s.explain(err, s.owner(d))
		}
		sessions[d], owners[d] = n.stat.EphemeralOwner, parseOwner(n.data)
	}
	return sessions, owners, nil
}

// decide notes what this process is to take.
func (b *balance) decide(session int64, targets, owners map[string]int64, names map[string]owner) {
	b.mu.Lock()
	defer b.mu.Unlock()
	turns := map[string]bool{}
	by := map[string]owner{}
	view := b.s.roster.View()
	for _, d := range b.offered {
		if current := view.Owners[d]; current.KeepsStop {
			delete(b.unowned, d)
			turns[d] = current.Self
			continue
		}
		owner, owned := owners[d]
		ours := owned && owner == session
		had, released := b.released[d]
		switch {
		case !owned && b.unowned[d].IsZero():
			b.unowned[d] = time.Now()
		case owned:
			delete(b.unowned, d)
		}
		if owned && !ours {
			by[d] = names[d]
			if released {
				b.released[d] = true
			}
			continue
		}
		// The assigned owner may be frozen or blocked. Take the destination instead
		// of leaving it unserved.
		late := !owned && time.Since(b.unowned[d]) >= b.s.opt.SessionTimeout.Value()
		if released && !ours && (had || late) {
			delete(b.released, d)
			released = false
			wake.Up(b.wake) // join
		}
		unwanted := targets[d] == 0 && b.s.roster.IsLastResort(d)
		stepsIn := (late || unwanted) && !b.declined[d]
		turns[d] = !released && (targets[d] == session || stepsIn)
	}
	if fmt.Sprint(turns, by) != fmt.Sprint(b.turns, b.by) {
		b.turns, b.by = turns, by
		close(b.changed)
		b.changed = make(chan struct{})
	}
}

// move asks for one destination that another process should have, once nothing else is in motion.
func (b *balance) move(session int64, targets, owners map[string]int64) {
	if b.stability.Age(time.Now()) < b.s.opt.RebalanceDelay.Value() {
		return
	}
	view := b.s.roster.View()
	for d := range targets {
		if _, owned := owners[d]; !owned && !view.Owners[d].KeepsStop && slices.Contains(b.destinations(), d) {
			return
		}
	}
	b.s.mu.Lock()
	defer b.s.mu.Unlock()
	var first *lease
	for d, l := range b.s.leases {
		if l.isAsked() {
			return
		}
		target, some := targets[d]
		if some && target != session && owners[d] == session && (first == nil || d < first.destination) {
			first = l
		}
	}
	if first != nil {
		first.ask("rebalancing")
	}
}
