package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-zookeeper/zk"

	canalfilter "github.com/binlogmq/binlogmq/internal/canal/filter"
	canalzk "github.com/binlogmq/binlogmq/internal/canal/zk"
	zkdial "github.com/binlogmq/binlogmq/internal/dial/zk"
	"github.com/binlogmq/binlogmq/internal/retry"
)

// Defaults for ClusterOptions. They match Canal's cluster client, except for
// the session timeout.
const (
	DefaultRetries        = 3
	DefaultRetryInterval  = 5 * time.Second
	DefaultSessionTimeout = 30 * time.Second
)

// takeoverDelay is how long a client waits after another process with its ID
// disappears, in case it returns. Canal's clients do the same.
const takeoverDelay = 5 * time.Second

// ErrRolledBack means that the connection that delivered a batch was lost. The
// batch is not acknowledged, and its entries are redelivered with new IDs.
var ErrRolledBack = errors.New("client: the batch was rolled back with its connection")

// ClusterOptions configures how to find the active server for a destination.
// Address is ignored.
type ClusterOptions struct {
	TCPOptions

	Addresses []string // host:port of the servers, which are tried in turn
	ZooKeeper []string // alternatively, host:port of ZooKeeper servers for discovering binlogmq or Canal servers

	Root           string        // of Canal's nodes; "": /otter/canal
	SessionTimeout time.Duration // of ZooKeeper; 0: DefaultSessionTimeout

	Retries       int           // attempts per call on new connections; 0: DefaultRetries; negative: until the context ends
	RetryInterval time.Duration // between two tries; 0: DefaultRetryInterval
}

// Cluster is a [Connector] that follows a destination's active server. If the
// connection is lost or the destination moves, it reconnects, resubscribes,
// rolls back unacknowledged batches and retries the call.
//
// With ZooKeeper, only one process at a time acts as a given client, and
// Connect blocks while another does. The ZooKeeper session and its goroutines
// last from Connect to Disconnect.
type Cluster struct {
	o          ClusterOptions
	tcp        *TCP        // nil: not connected
	filter     *string     // of the last Subscribe
	next       int         // of Addresses
	clientLock *clientLock // nil without ZooKeeper
	begun      bool        // Connect has been called
}

var _ Connector = (*Cluster)(nil)

// NewCluster returns a connector that is not connected yet.
func NewCluster(o ClusterOptions) (*Cluster, error) {
	if (len(o.Addresses) == 0) == (len(o.ZooKeeper) == 0) {
		return nil, errors.New("client: either the servers' addresses or those of ZooKeeper are needed")
	}
	o.Root = cmp.Or(o.Root, canalzk.Root)
	o.SessionTimeout = cmp.Or(o.SessionTimeout, DefaultSessionTimeout)
	o.Retries = cmp.Or(o.Retries, DefaultRetries)
	o.RetryInterval = cmp.Or(o.RetryInterval, DefaultRetryInterval)
	o.ClientID = cmp.Or(o.ClientID, DefaultClientID)
	o.Address = "-"
	if _, err := NewTCP(o.TCPOptions); err != nil {
		return nil, err
	}
	for _, server := range o.ZooKeeper {
		if host, path, chroot := strings.Cut(server, "/"); chroot { // chroot syntax of the Java ZooKeeper client
			return nil, fmt.Errorf("client: %q is not a ZooKeeper server address: use %q, and put /%s in Root", server, host, path)
		}
	}
	if strings.Contains(o.Destination, "/") {
		return nil, fmt.Errorf("client: destination %q", o.Destination)
	}
	return &Cluster{o: o}, nil
}

// Connect implements [Connector]. With ZooKeeper it waits until no other
// process holds the client ID.
func (c *Cluster) Connect(ctx context.Context) error {
	c.drop()
	c.begun = true
	err := c.do(ctx, func(*TCP) error { return nil })
	if err != nil {
		c.leave()
	}
	return err
}

// leave releases the resources that Connect acquired.
func (c *Cluster) leave() {
	c.drop()
	c.begun = false
	if c.clientLock != nil {
		c.clientLock.close()
		c.clientLock = nil
	}
}

func (c *Cluster) drop() {
	if c.tcp != nil {
		c.tcp.drop()
		c.tcp = nil
	}
}

// do makes a call, retrying on a new connection if necessary.
func (c *Cluster) do(ctx context.Context, f func(*TCP) error) error {
	if !c.begun {
		return ErrNotConnected
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	for try := 1; ; try++ {
		err := c.ready(ctx)
		if err == nil {
			if err = f(c.tcp); err == nil {
				return nil
			}
			if errors.Is(err, ErrRefused) && c.filter == nil || errors.Is(err, ErrRolledBack) {
				return err
			}
		}
		c.drop()
		if try == c.o.Retries || ctx.Err() != nil {
			return err
		}
		c.next++
		if retry.Sleep(ctx, c.o.RetryInterval) != nil {
			return fmt.Errorf("%w (%w)", err, context.Cause(ctx))
		}
	}
}

// ready ensures that the client is connected and holds the lock.
func (c *Cluster) ready(ctx context.Context) error {
	if len(c.o.ZooKeeper) > 0 {
		if c.clientLock == nil {
			s, err := newClientLock(&c.o)
			if err != nil {
				return err
			}
			c.clientLock = s
		}
		if held, err := c.clientLock.held(ctx); err != nil || !held {
			c.drop()
			if err == nil {
				err = c.clientLock.take(ctx)
			}
			if err != nil {
				return err
			}
		}
	}
	if c.tcp != nil && c.tcp.n != nil {
		return nil
	}
	c.drop()
	o := c.o.TCPOptions
	if c.clientLock == nil {
		o.Address = c.o.Addresses[c.next%len(c.o.Addresses)]
	} else {
		var err error
		if o.Address, err = c.clientLock.server(ctx); err != nil {
			return err
		}
	}
	t, err := NewTCP(o)
	if err != nil {
		return err
	}
	t.filter = c.filter
	if err := t.Connect(ctx); err != nil {
		t.drop()
		return err
	}
	c.tcp = t
	if c.clientLock != nil {
		return c.clientLock.tell(ctx, t.n.LocalAddr().String())
	}
	return nil
}

// Disconnect implements [Connector].
func (c *Cluster) Disconnect(ctx context.Context) error {
	var err error
	if c.tcp != nil {
		err = c.tcp.Disconnect(ctx)
	}
	c.leave()
	return err
}

// Subscribe implements [Connector].
func (c *Cluster) Subscribe(ctx context.Context, filter string) error {
	if _, err := canalfilter.New(filter); err != nil {
		return fmt.Errorf("%w: filter: %w", ErrRefused, err)
	}
	before := c.filter
	c.filter = &filter
	err := c.do(ctx, func(t *TCP) error { return t.Subscribe(ctx, filter) })
	if err != nil {
		c.filter = before
	}
	return err
}

// Unsubscribe implements [Connector].
func (c *Cluster) Unsubscribe(ctx context.Context) error {
	err := c.do(ctx, func(t *TCP) error { return t.Unsubscribe(ctx) })
	if err == nil {
		c.filter = nil
	}
	return err
}

// GetWithoutAck implements [Connector].
func (c *Cluster) GetWithoutAck(ctx context.Context, size int, wait Wait) (m *Message, err error) {
	err = c.do(ctx, func(t *TCP) (err error) {
		m, err = t.GetWithoutAck(ctx, size, wait)
		return err
	})
	return m, err
}

// Get implements [Connector].
func (c *Cluster) Get(ctx context.Context, size int, wait Wait) (*Message, error) {
	return getAndAck(ctx, c, size, wait)
}

// once makes a batch-related call without retrying, because a batch is valid
// only on its own connection.
func (c *Cluster) once(ctx context.Context, id int64, f func(*TCP) error) error {
	return c.do(ctx, func(t *TCP) error {
		if !slices.Contains(t.open, id) {
			return fmt.Errorf("%w: %d", ErrRolledBack, id)
		}
		return f(t)
	})
}

// Ack implements [Connector]. It fails with [ErrRolledBack] when the batch's connection is lost.
func (c *Cluster) Ack(ctx context.Context, id int64) error {
	if id == NoBatch {
		return nil
	}
	return c.once(ctx, id, func(t *TCP) error { return t.Ack(ctx, id) })
}

// Rollback implements [Connector].
func (c *Cluster) Rollback(ctx context.Context) error {
	return c.do(ctx, func(t *TCP) error { return t.Rollback(ctx) })
}

// RollbackTo implements [Connector]. It fails with [ErrRolledBack] when the batch's connection is lost.
func (c *Cluster) RollbackTo(ctx context.Context, id int64) error {
	if id == NoBatch {
		return nil
	}
	return c.once(ctx, id, func(t *TCP) error { return t.RollbackTo(ctx, id) })
}

// List implements [Connector].
func (c *Cluster) List(ctx context.Context) ([]int64, error) {
	switch {
	case !c.begun:
		return nil, ErrNotConnected
	case c.tcp == nil || c.tcp.n == nil: // earlier batches were rolled back
		return nil, nil
	}
	return c.tcp.List(ctx)
}

// clientLock is the ZooKeeper lock on a client ID. It also provides server
// discovery.
type clientLock struct {
	o       *ClusterOptions
	conn    *zk.Conn
	dialer  *zkdial.Dialer
	at      string          // the client's running node
	mine    int64           // session that holds it; 0: none
	changed <-chan zk.Event // watch on the node
	linked  int64           // value of links when the watch was set
	links   atomic.Int64    // connections to ZooKeeper so far
	away    atomic.Int64    // start of the ZooKeeper outage in Unix nanoseconds; 0 if connected
	begun   atomic.Bool     // there has been a session
}

// noLog drops what the ZooKeeper client would print.
type noLog struct{}

func (noLog) Printf(string, ...any) {}

func newClientLock(o *ClusterOptions) (*clientLock, error) {
	s := &clientLock{o: o, at: canalzk.ClientRunning(o.Root, o.Destination, o.ClientID), dialer: &zkdial.Dialer{Timeout: o.SessionTimeout}}
	s.away.Store(time.Now().UnixNano())
	var err error
	s.conn, _, err = zk.Connect(o.ZooKeeper, o.SessionTimeout, zk.WithDialer(s.dialer.Dial), zk.WithLogger(noLog{}), zk.WithLogInfo(false), zk.WithEventCallback(s.event))
	if err != nil {
		return nil, fmt.Errorf("client: ZooKeeper: %w", err)
	}
	return s, nil
}

func (s *clientLock) event(e zk.Event) {
	switch {
	case e.Type != zk.EventSession:
	case e.State == zk.StateHasSession:
		s.away.Store(0)
		s.links.Add(1)
		s.begun.Store(true)
	case e.State == zk.StateDisconnected, e.State == zk.StateExpired:
		s.away.CompareAndSwap(0, time.Now().UnixNano())
	}
}

func (s *clientLock) close() { s.conn.Close() } // ends the session, which deletes the node

// request wraps a ZooKeeper call, because that client has no context support.
func request[T any](ctx context.Context, s *clientLock, f func() (T, error)) (T, error) {
	type result struct {
		v   T
		err error
	}
	done := make(chan result, 1)
	go func() {
		v, err := f()
		done <- result{v, err}
	}()
	select {
	case r := <-done:
		return r.v, r.err
	case <-ctx.Done():
		var zero T
		return zero, fmt.Errorf("%w: ZooKeeper at %s: %w", ErrNotConnected, strings.Join(s.o.ZooKeeper, ","), context.Cause(ctx))
	}
}

func (s *clientLock) explain(err error) error {
	if err == nil || errors.Is(err, ErrNotConnected) {
		return err
	}
	return fmt.Errorf("%w: ZooKeeper at %s: %w", ErrNotConnected, strings.Join(s.o.ZooKeeper, ","), err)
}

// held reports whether this process holds the client lock. After an error
// ownership is unknown, and another process may hold it.
func (s *clientLock) held(ctx context.Context) (bool, error) {
	if s.mine == 0 {
		return false, nil
	}
	if since := s.away.Load(); since != 0 && time.Since(time.Unix(0, since)) > s.dialer.Hold() {
		s.mine = 0
		return false, s.explain(errors.New("unreachable for longer than the session timeout"))
	}
	select {
	case <-s.changed:
		return false, nil // take checks the node
	default:
	}
	if s.linked == s.links.Load() {
		return true, nil
	}
	// The ZooKeeper client restores watches on reconnect, possibly too late to
	// report an intervening change.
	n, err := s.look(ctx)
	if err != nil {
		return !errors.Is(err, zk.ErrSessionExpired), nil // the session may still be alive; the next call checks again
	}
	if !n.there || n.stat.EphemeralOwner != s.mine {
		return false, nil
	}
	s.sit(n)
	return true, nil
}

// sit records that this process owns the node.
func (s *clientLock) sit(n watchedNode) {
	s.mine, s.changed, s.linked = n.stat.EphemeralOwner, n.changed, n.linked
}

type watchedNode struct {
	there   bool
	data    []byte
	stat    *zk.Stat
	changed <-chan zk.Event
	linked  int64 // connections to ZooKeeper when it was read, or fewer
}

func (s *clientLock) look(ctx context.Context) (watchedNode, error) {
	return request(ctx, s, func() (n watchedNode, err error) {
		n.linked = s.links.Load()
		n.data, n.stat, n.changed, err = s.conn.GetW(s.at)
		if errors.Is(err, zk.ErrNoNode) {
			return watchedNode{}, nil
		}
		n.there = err == nil
		return n, err
	})
}

// take blocks until this process holds the client lock.
func (s *clientLock) take(ctx context.Context) error {
	before := s.mine
	s.mine = 0
	wait := time.Duration(0)
	for {
		n, err := s.look(ctx)
		if err != nil {
			return s.explain(err)
		}
		if !n.there {
			if err := retry.Sleep(ctx, wait); err != nil {
				return s.explain(err)
			}
			if err := s.create(ctx); err != nil && !errors.Is(err, zk.ErrNodeExists) {
				return s.explain(err)
			}
			wait = takeoverDelay
			continue
		}
		ours := n.stat.EphemeralOwner == s.conn.SessionID()
		r, perr := canalzk.ParseRunning(n.data)
		if ours && perr == nil && !r.Active { // an operator wants another process to have it
			if _, err := request(ctx, s, func() (struct{}, error) { return struct{}{}, s.conn.Delete(s.at, n.stat.Version) }); err != nil && !errors.Is(err, zk.ErrNoNode) {
				return s.explain(err)
			}
			wait = takeoverDelay
			continue
		}
		if ours {
			s.sit(n)
			return nil
		}
		if n.stat.EphemeralOwner == before {
			wait = 0
		} else {
			wait = takeoverDelay
		}
		if s.await(ctx, n) != nil {
			return fmt.Errorf("%w: %q is active as client %d of destination %s: %w", ErrNotConnected, r.Address, s.o.ClientID, s.o.Destination, context.Cause(ctx))
		}
	}
}

// await blocks until the node may have changed or ctx ends.
func (s *clientLock) await(ctx context.Context, n watchedNode) error {
	t := time.NewTicker(s.o.SessionTimeout)
	defer t.Stop()
	for {
		select {
		case <-n.changed:
			return nil
		case <-t.C: // see held; add no watch, because the client retains each until it fires
			_, err := request(ctx, s, func() (*zk.Stat, error) {
				_, stat, err := s.conn.Get(s.at)
				if err == nil && (stat.Czxid != n.stat.Czxid || stat.Mzxid != n.stat.Mzxid) {
					err = zk.ErrNoNode
				}
				return stat, err
			})
			if errors.Is(err, zk.ErrNoNode) {
				return nil
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// data returns the contents of the running node.
func (s *clientLock) data(address string) []byte {
	return canalzk.RunningData{Active: true, Address: address, ClientID: &s.o.ClientID}.Encode()
}

// create creates the running node and its parents.
func (s *clientLock) create(ctx context.Context) error {
	host, _ := os.Hostname()
	make1 := func(at string, data []byte, flags int32) error {
		_, err := request(ctx, s, func() (string, error) { return s.conn.Create(at, data, flags, zk.WorldACL(zk.PermAll)) })
		return err
	}
	err := make1(s.at, s.data(host), zk.FlagEphemeral)
	if !errors.Is(err, zk.ErrNoNode) {
		return err
	}
	for i := 1; i < len(s.at); i++ {
		if s.at[i] != '/' {
			continue
		}
		if err := make1(s.at[:i], nil, 0); err != nil && !errors.Is(err, zk.ErrNodeExists) {
			return err
		}
	}
	return make1(s.at, s.data(host), zk.FlagEphemeral)
}

// tell writes this process's connection address to the node.
func (s *clientLock) tell(ctx context.Context, address string) error {
	if _, err := request(ctx, s, func() (*zk.Stat, error) { return s.conn.Set(s.at, s.data(address), -1) }); err != nil {
		return s.explain(err)
	}
	n, err := s.look(ctx)
	if err == nil && (!n.there || n.stat.EphemeralOwner != s.mine) {
		err = errors.New("another process is active as this client")
	}
	if err != nil {
		s.mine = 0
		return s.explain(err)
	}
	s.sit(n)
	return nil
}

// server looks up the destination's active server, or a candidate.
func (s *clientLock) server(ctx context.Context) (string, error) {
	data, err := request(ctx, s, func() ([]byte, error) {
		data, _, err := s.conn.Get(canalzk.Running(s.o.Root, s.o.Destination))
		return data, err
	})
	switch {
	case err == nil:
		if r, err := canalzk.ParseRunning(data); err == nil && r.Address != "" {
			return r.Address, nil
		}
	case !errors.Is(err, zk.ErrNoNode):
		return "", s.explain(err)
	}
	all, err := request(ctx, s, func() ([]string, error) {
		all, _, err := s.conn.Children(canalzk.DestinationCluster(s.o.Root, s.o.Destination))
		return all, err
	})
	if err != nil && !errors.Is(err, zk.ErrNoNode) {
		return "", s.explain(err)
	}
	if len(all) == 0 {
		return "", s.explain(fmt.Errorf("no server of destination %s below %s", s.o.Destination, s.o.Root))
	}
	return all[rand.IntN(len(all))], nil
}
