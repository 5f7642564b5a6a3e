package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-zookeeper/zk"

	canalzk "github.com/binlogmq/binlogmq/internal/lib/canal/zk"
	"github.com/binlogmq/binlogmq/internal/lib/cancelable"
	zkdial "github.com/binlogmq/binlogmq/internal/lib/dial/zk"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// takeoverDelay is how long a client waits after another process with its ID
// disappears, in case it returns. Canal's clients do the same.
const takeoverDelay = 5 * time.Second

// clientLock is the ZooKeeper lock on a client ID. It also provides server
// discovery.
type clientLock struct {
	o               *ClusterOptions
	conn            *zk.Conn
	dialer          *zkdial.Dialer
	path            string          // the client's running node
	session         int64           // session that holds it; 0: none
	changed         <-chan zk.Event // watch on the node
	watchConnection int64           // value of connections when the watch was set
	connections     atomic.Int64    // connections to ZooKeeper so far
	disconnectedAt  atomic.Int64    // start of the ZooKeeper outage in Unix nanoseconds; 0 if connected
}

// noLog discards the log of the ZooKeeper client.
type noLog struct{}

func (noLog) Printf(string, ...any) {}

func newClientLock(o *ClusterOptions) (*clientLock, error) {
	s := &clientLock{o: o, path: canalzk.ClientRunning(o.Root, o.Destination, o.ClientID), dialer: &zkdial.Dialer{Timeout: o.SessionTimeout}}
	s.disconnectedAt.Store(time.Now().UnixNano())
	var err error
	s.conn, _, err = zk.Connect(o.ZooKeeper, o.SessionTimeout, zk.WithDialer(s.dialer.Dial), zk.WithLogger(noLog{}), zk.WithLogInfo(false), zk.WithEventCallback(s.onEvent))
	if err != nil {
		return nil, fmt.Errorf("client: ZooKeeper: %w", err)
	}
	return s, nil
}

func (s *clientLock) onEvent(e zk.Event) {
	switch {
	case e.Type != zk.EventSession:
	case e.State == zk.StateHasSession:
		s.disconnectedAt.Store(0)
		s.connections.Add(1)
	case e.State == zk.StateDisconnected, e.State == zk.StateExpired:
		s.disconnectedAt.CompareAndSwap(0, time.Now().UnixNano())
	}
}

func (s *clientLock) close() { s.conn.Close() }

// request wraps a ZooKeeper call, because that client has no context support.
func request[T any](ctx context.Context, s *clientLock, f func() (T, error)) (T, error) {
	v, err := cancelable.Call(ctx, f, nil)
	if err != nil && errors.Is(err, ctx.Err()) {
		err = s.wrapError(context.Cause(ctx))
	}
	return v, err
}

func (s *clientLock) wrapError(err error) error {
	if err == nil || errors.Is(err, ErrNotConnected) {
		return err
	}
	return fmt.Errorf("%w: ZooKeeper at %s: %w", ErrNotConnected, strings.Join(s.o.ZooKeeper, ","), err)
}

// held reports whether this process holds the client lock. After an error
// ownership is unknown, and another process may hold it.
func (s *clientLock) held(ctx context.Context) (bool, error) {
	if s.session == 0 {
		return false, nil
	}
	if since := s.disconnectedAt.Load(); since != 0 && time.Since(time.Unix(0, since)) > s.dialer.Hold() {
		s.session = 0
		return false, s.wrapError(errors.New("unreachable for longer than the session timeout"))
	}
	select {
	case <-s.changed:
		return false, nil // acquire checks the node
	default:
	}
	if s.watchConnection == s.connections.Load() {
		return true, nil
	}
	// The ZooKeeper client restores watches on reconnect, possibly too late to
	// report an intervening change.
	n, err := s.readNode(ctx)
	if err != nil {
		return !errors.Is(err, zk.ErrSessionExpired), nil // the session may still be alive; the next call checks again
	}
	if !n.exists || n.stat.EphemeralOwner != s.session {
		return false, nil
	}
	s.markOwned(n)
	return true, nil
}

// markOwned records that this process owns the node.
func (s *clientLock) markOwned(n watchedNode) {
	s.session, s.changed, s.watchConnection = n.stat.EphemeralOwner, n.changed, n.connection
}

type watchedNode struct {
	exists     bool
	data       []byte
	stat       *zk.Stat
	changed    <-chan zk.Event
	connection int64 // connections to ZooKeeper when it was read, or fewer
}

func (s *clientLock) readNode(ctx context.Context) (watchedNode, error) {
	return request(ctx, s, func() (n watchedNode, err error) {
		n.connection = s.connections.Load()
		n.data, n.stat, n.changed, err = s.conn.GetW(s.path)
		if errors.Is(err, zk.ErrNoNode) {
			return watchedNode{}, nil
		}
		n.exists = err == nil
		return n, err
	})
}

// acquire blocks until this process holds the client lock.
func (s *clientLock) acquire(ctx context.Context) error {
	before := s.session
	s.session = 0
	wait := time.Duration(0)
	for {
		n, err := s.readNode(ctx)
		if err != nil {
			return s.wrapError(err)
		}
		if !n.exists {
			if err := retry.Sleep(ctx, wait); err != nil {
				return s.wrapError(err)
			}
			if err := s.create(ctx); err != nil && !errors.Is(err, zk.ErrNodeExists) {
				return s.wrapError(err)
			}
			wait = takeoverDelay
			continue
		}
		ours := n.stat.EphemeralOwner == s.conn.SessionID()
		r, perr := canalzk.ParseRunning(n.data)
		if ours && perr == nil && !r.Active { // an operator wants another process to have it
			if _, err := request(ctx, s, func() (struct{}, error) { return struct{}{}, s.conn.Delete(s.path, n.stat.Version) }); err != nil && !errors.Is(err, zk.ErrNoNode) {
				return s.wrapError(err)
			}
			wait = takeoverDelay
			continue
		}
		if ours {
			s.markOwned(n)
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
				_, stat, err := s.conn.Get(s.path)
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
	createNode := func(at string, data []byte, flags int32) error {
		_, err := request(ctx, s, func() (string, error) { return s.conn.Create(at, data, flags, zk.WorldACL(zk.PermAll)) })
		return err
	}
	err := createNode(s.path, s.data(host), zk.FlagEphemeral)
	if !errors.Is(err, zk.ErrNoNode) {
		return err
	}
	for i := 1; i < len(s.path); i++ {
		if s.path[i] != '/' {
			continue
		}
		if err := createNode(s.path[:i], nil, 0); err != nil && !errors.Is(err, zk.ErrNodeExists) {
			return err
		}
	}
	return createNode(s.path, s.data(host), zk.FlagEphemeral)
}

// publishAddress writes this process's connection address to the node.
func (s *clientLock) publishAddress(ctx context.Context, address string) error {
	if _, err := request(ctx, s, func() (*zk.Stat, error) { return s.conn.Set(s.path, s.data(address), -1) }); err != nil {
		return s.wrapError(err)
	}
	n, err := s.readNode(ctx)
	if err == nil && (!n.exists || n.stat.EphemeralOwner != s.session) {
		err = errors.New("another process is active as this client")
	}
	if err != nil {
		s.session = 0
		return s.wrapError(err)
	}
	s.markOwned(n)
	return nil
}

// activeServer looks up the destination's active server, or a candidate.
func (s *clientLock) activeServer(ctx context.Context) (string, error) {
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
		return "", s.wrapError(err)
	}
	all, err := request(ctx, s, func() ([]string, error) {
		all, _, err := s.conn.Children(canalzk.DestinationCluster(s.o.Root, s.o.Destination))
		return all, err
	})
	if err != nil && !errors.Is(err, zk.ErrNoNode) {
		return "", s.wrapError(err)
	}
	if len(all) == 0 {
		return "", s.wrapError(fmt.Errorf("no server of destination %s below %s", s.o.Destination, s.o.Root))
	}
	return all[rand.IntN(len(all))], nil
}
