package zookeeper

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/cluster"
	zkdial "github.com/binlogmq/binlogmq/internal/lib/dial/zk"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/meta"
	leasestate "github.com/binlogmq/binlogmq/meta/internal/lease"
)

const (
	// plainRecord is up to which size a record is kept as it is, for people to read.
	plainRecord = 64 << 10

	// maxNode is the most bytes of a znode. A server takes packets of 1 MiB by default (jute.maxbuffer),
	// and the transaction around the data needs some of that.
	maxNode = 1<<20 - 8<<10
)

// Options configure a Store.
type Options struct {
	// The section is validated. The server may grant another session timeout. With Auth, the
	// nodes are restricted to that user.
	config.MetaZooKeeper

	Deployment string       // its node under Root holds all of the state
	TLSConfig  *tls.Config  // built from TLS
	Logger     *slog.Logger // nil: nothing is logged

	// PasswordFunc, if set, replaces Auth.Password and is called for each connection.
	PasswordFunc func(context.Context) (string, error)

	// Destinations are balanced among the processes of the deployment. If
	// empty, this process does not take part in placement.
	Destinations []string

	Canal *Canal // discovery for Canal's cluster clients; nil disables it
}

// Store keeps records in ZooKeeper and grants leases. It is safe for concurrent
// use, but calls for one identity must be serialized.
//
// It implements [meta.Store] and [meta.Documents]. Reads wait while ZooKeeper is
// unreachable, and processes other than the owner may see a slightly stale
// record. Writes are refused with [meta.ErrFenced] unless this process holds the
// destination's lease. With Options.Canal, Load returns an error other than
// [meta.ErrNotFound] for a client whose only cursor was left by Canal.
type Store struct {
	values
	tries   outage.Retry
	opt     Options
	root    string // the deployment's node
	log     *slog.Logger
	conn    *zk.Conn
	acl     []zk.ACL
	dialer  *zkdial.Dialer
	quit    chan struct{} // closed by Close
	calls   sync.WaitGroup
	hub     *hub
	balance *balance // nil unless destinations are shared
	roster  *cluster.Roster
	canal   *canalView
	end     context.CancelFunc // of the goroutines of both

	mu     sync.Mutex
	closed bool
	authed bool   // the password was read since the last connection
	login  string // last given to the client, which repeats all logins with each connection
	leases map[string]*lease
	taking map[string]bool // destinations that are being taken
	made   map[string]bool // directories known to be there
	up     bool            // a session is established now
	since  time.Time       // since when up is as it is
}

var (
	_ meta.Backend   = (*Store)(nil)
	_ meta.Remote    = (*Store)(nil)
	_ meta.Placement = (*Store)(nil)
)

var errClosed = errors.New("the store is closed")

// Open returns a store. It does not wait for ZooKeeper: calls do.
func Open(o Options) (*Store, error) {
	host, _ := os.Hostname()
	o.Node = cmp.Or(o.Node, fmt.Sprintf("%s, process %d", host, os.Getpid()))
	s := &Store{opt: o, quit: make(chan struct{}), leases: map[string]*lease{}, taking: map[string]bool{}, made: map[string]bool{}, since: time.Now()}
	s.root = o.Root + "/" + o.Deployment
	s.values = newValues(s)
	s.log = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	s.hub = newHub()
	s.roster = cluster.NewRoster(s.hub.pokeAll)
	if len(o.Destinations) > 0 {
		s.balance = newBalance(s)
	}
	if o.Canal != nil {
		s.canal = newCanalView(s, *o.Canal)
	}
	s.acl = zk.WorldACL(zk.PermAll)
	if o.Auth != nil {
		s.acl = zk.AuthACL(zk.PermAll)
	}
	s.dialer = &zkdial.Dialer{TLS: o.TLSConfig, CAFile: o.TLS.CAFile(), Timeout: o.SessionTimeout.Value(), OnRollback: func(address string) {
		s.log.Error("state went back in time", "server", address, "hint", "ZooKeeper was restored or rebuilt; see Restored state in the runbook")
	}}
	var err error
	s.conn, _, err = zk.Connect(o.Servers, o.SessionTimeout.Value(),
		zk.WithHostProvider(&hosts{}), zk.WithDialer(s.dialer.Dial), zk.WithLogger(clientLog{s.log}), zk.WithLogInfo(false),
		zk.WithMaxBufferSize(16<<20), zk.WithEventCallback(s.event))
	if err != nil {
		return nil, fmt.Errorf("zookeeper: %w", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	s.end = cancel
	if s.balance != nil {
		go s.balance.run(ctx)
	}
	if s.canal != nil {
		go s.canal.run(ctx)
	}
	return s, nil
}

// event is called by the client when something happens to the connection. It must not block.
func (s *Store) event(e zk.Event) {
	if e.Type != zk.EventSession {
		s.hub.fire(e.Path)
		return
	}
	switch e.State {
	case zk.StateExpired:
		s.mu.Lock()
		clear(s.made) // ZooKeeper may have been rebuilt
		s.mu.Unlock()
		s.hub.fireAll()
	case zk.StateHasSession:
		s.hub.pokeAll()
	}
	up := e.State == zk.StateHasSession
	if !up && e.State != zk.StateDisconnected && e.State != zk.StateExpired {
		return
	}
	s.mu.Lock()
	changed, closed := s.up != up, s.closed
	if changed {
		s.up, s.since, s.authed = up, time.Now(), false
	}
	s.mu.Unlock()
	switch {
	case !changed || closed:
	case up:
		s.tries.Succeeded()
		s.log.Info("ZooKeeper is connected", "server", e.Server, "session_timeout", s.dialer.Granted())
	default:
		s.tries.Failed(s.log, "ZooKeeper is unreachable; leases will expire", s.explain(zk.ErrConnectionClosed, ""), "server", e.Server, "lease_duration", s.hold())
	}
}

// hold is for how long a lease lasts after the last proof was sent; see the package's comment.
func (s *Store) hold() time.Duration { return s.dialer.Hold() }

// Close ends the session. Leases that are still held are released with it.
func (s *Store) Close() error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return nil
	}
	s.closed = true
	held := slices.Collect(maps.Values(s.leases))
	s.mu.Unlock()
	for _, l := range held {
		l.End(leasestate.ErrReleased)
		l.wg.Wait()
	}
	s.end()
	if s.balance != nil {
		<-s.balance.ended
	}
	if s.canal != nil {
		<-s.canal.ended
	}
	close(s.quit)
	s.conn.Close()
	s.calls.Wait()
	return nil
}

// Status describes the ZooKeeper connection for health checks and metrics.
type Status struct {
	Connected      bool          // a session is established
	Since          time.Time     // when Connected last changed
	Server         string        // the server connected to last
	SessionTimeout time.Duration // that the server granted; 0 before the first session
}

// Status returns a snapshot.
func (s *Store) Status() Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Status{Connected: s.up, Since: s.since, Server: s.conn.Server(), SessionTimeout: s.dialer.Granted()}
}

// Health implements meta.Remote.
func (s *Store) Health() error {
	status := s.Status()
	if status.Connected {
		return nil
	}
	return errcode.StateUnreachable.Errorf("ZooKeeper is unreachable since %s", status.Since.UTC().Format(time.RFC3339)).
		WithFix("check meta.zookeeper and the quorum; binlogmq reconnects automatically")
}

// String returns the servers and root path for display.
func (s *Store) String() string {
	return "zookeeper " + strings.Join(s.opt.Servers, ",") + s.root
}

// ---- paths

func (s *Store) destinations() string { return s.root + "/destinations" }

// nodes holds a node for each process that shares destinations.
func (s *Store) nodes() string { return s.root + "/nodes" }

func (s *Store) dir(destination string) string {
	return s.destinations() + "/" + meta.Escape(destination)
}

func (s *Store) owner(destination string) string { return s.dir(destination) + "/owner" }

func (s *Store) termPath(destination string) string { return s.dir(destination) + "/epoch" }

func (s *Store) subscriptions(destination string) string {
	return s.dir(destination) + "/subscriptions"
}

func (s *Store) record(id meta.Identity) (string, error) {
	if err := id.Validate(); err != nil {
		return "", err
	}
	return s.subscriptions(id.Destination) + "/" + meta.Escape(id.Client), nil
}

// authenticate gives the client the credentials if they are new.
func (s *Store) authenticate(ctx context.Context) (err error) {
	s.mu.Lock()
	done, known := s.authed || s.opt.Auth == nil, s.login
	s.mu.Unlock()
	if done {
		return nil
	}
	password := s.opt.Auth.Password.Reveal()
	if s.opt.PasswordFunc != nil {
		if password, err = s.opt.PasswordFunc(ctx); err != nil {
			return err
		}
	}
	login := s.opt.Auth.User + ":" + password
	if login != known {
		if _, err := call(ctx, s, func() (struct{}, error) { return struct{}{}, s.conn.AddAuth("digest", []byte(login)) }); err != nil {
			return err
		}
	}
	s.mu.Lock()
	s.authed, s.login = true, login
	s.mu.Unlock()
	return nil
}

// ensure makes a directory and those above it.
func (s *Store) ensure(ctx context.Context, dir string, acl []zk.ACL) error {
	if err := s.authenticate(ctx); err != nil {
		return s.explain(err, dir)
	}
	s.mu.Lock()
	there := s.made[dir]
	s.mu.Unlock()
	if there {
		return nil
	}
	var denied error // for the parent, which may then be missing
	for i := 1; i <= len(dir); i++ {
		if i < len(dir) && dir[i] != '/' {
			continue
		}
		at := dir[:i]
		_, err := call(ctx, s, func() (string, error) { return s.conn.Create(at, nil, 0, acl) })
		switch {
		case err == nil, errors.Is(err, zk.ErrNodeExists):
		case errors.Is(err, zk.ErrNoAuth) && i < len(dir):
			// An ancestor node created externally, possibly for us.
			denied = s.explain(err, path.Dir(at))
		case errors.Is(err, zk.ErrNoNode) && denied != nil:
			return denied
		default:
			return s.explain(err, at)
		}
	}
	s.mu.Lock()
	s.made[dir] = true
	s.mu.Unlock()
	return nil
}

// unreachable reports whether err says that ZooKeeper was not reached, or not for sure: trying again may help.
func unreachable(err error) bool {
	failedWrite := errors.As(err, new(*net.OpError)) // the client returns it as it is
	return failedWrite || errors.Is(err, zk.ErrConnectionClosed) || errors.Is(err, zk.ErrNoServer) ||
		errors.Is(err, zk.ErrSessionExpired) || errors.Is(err, zk.ErrSessionMoved)
}

// explain says what to do about an error of the client.
func (s *Store) explain(err error, at string) error {
	switch mismatch := s.dialer.Mismatch(); {
	case errors.Is(err, errClosed), errors.Is(err, context.Canceled):
		return err
	case errcode.Of(err) == errcode.StateUnreachable:
		return err
	case mismatch != nil && (unreachable(err) || errors.Is(err, context.DeadlineExceeded)):
		return errcode.StateUnreachable.Errorf("ZooKeeper at %s: %w: %w", strings.Join(s.opt.Servers, ", "), zk.ErrNoServer, mismatch)
	case unreachable(err):
		return errcode.StateUnreachable.Errorf("ZooKeeper at %s is unreachable: %w", strings.Join(s.opt.Servers, ", "), err)
	case errors.Is(err, zk.ErrNoAuth), errors.Is(err, zk.ErrInvalidACL):
		return errcode.StateAccess.Errorf("ZooKeeper node %s: %w", at, err).WithFix("set meta.zookeeper.auth to the user that created it, or change meta.zookeeper.root")
	}
	return errcode.StateAccess.Wrap(fmt.Errorf("ZooKeeper node %s: %w", at, err))
}

// retry repeats a reading that fails because ZooKeeper is unreachable, until ctx ends.
func (s *Store) retry(ctx context.Context, f func() error) error {
	for {
		err := f()
		if err == nil || !unreachable(err) {
			return err
		}
		if serr := s.sleep(ctx, s.opt.SessionTimeout.Value()/20); serr != nil {
			return fmt.Errorf("%w (%w)", err, serr)
		}
	}
}

func (s *Store) sleep(ctx context.Context, d time.Duration) error { return s.await(ctx, d, nil, nil) }

// ---- records

type node struct {
	data []byte
	stat *zk.Stat
}

func (s *Store) get(ctx context.Context, at string) (node, error) {
	if err := s.authenticate(ctx); err != nil {
		return node{}, err
	}
	return call(ctx, s, func() (node, error) {
		data, stat, err := s.conn.Get(at)
		return node{data, stat}, err
	})
}

// read is get, repeated while ZooKeeper is unreachable.
func (s *Store) read(ctx context.Context, at string) (n node, err error) {
	err = s.retry(ctx, func() (err error) {
		n, err = s.get(ctx, at)
		return err
	})
	return n, err
}

func (s records) Load(ctx context.Context, id meta.Identity) (*meta.Record, error) {
	at, err := s.record(id)
	if err != nil {
		return nil, err
	}
	n, err := s.read(ctx, at)
	if errors.Is(err, zk.ErrNoNode) {
		if s.canal != nil {
			if err := s.retry(ctx, func() error { return s.canal.left(ctx, id) }); err != nil {
				return nil, errcode.StateAccess.Wrap(err)
			}
		}
		return nil, fmt.Errorf("%s: %w", id, meta.ErrNotFound)
	}
	if err != nil {
		return nil, fmt.Errorf("saved position of %s: %w", id, s.explain(err, at))
	}
	data, err := unpack(n.data)
	var got meta.Identity
	var r *meta.Record
	if err == nil {
		got, r, err = meta.DecodeRecord(data)
	}
	if err == nil && got != id {
		err = fmt.Errorf("it belongs to %s", got)
	}
	if err != nil {
		return nil, errcode.StateCorrupt.Errorf("ZooKeeper node %s, the saved position of %s, is %w: %w", at, id, meta.ErrDamaged, err).
			WithFix("restore it from a backup")
	}
	return r, nil
}

func (s records) Save(ctx context.Context, id meta.Identity, r *meta.Record) error {
	at, err := s.record(id)
	if err != nil {
		return err
	}
	data, err := meta.EncodeRecord(id, r)
	if err == nil {
		data, err = pack(data)
	}
	if err != nil {
		return fmt.Errorf("position of %s not saved: %w", id, err)
	}
	if err := s.put(ctx, id, at, data); err != nil {
		return fmt.Errorf("position of %s not saved: %w", id, s.explain(err, at))
	}
	if s.canal != nil {
		s.canal.saved(id, r)
	}
	return nil
}

// put sets or creates a node under the destination's lease.
func (s *Store) put(ctx context.Context, id meta.Identity, at string, data []byte) error {
	set := []any{&zk.SetDataRequest{Path: at, Data: data, Version: -1}}
	err := s.conditional(ctx, id, set)
	if errors.Is(err, zk.ErrNoNode) {
		err = s.conditional(ctx, id, []any{&zk.CreateRequest{Path: at, Data: data, Acl: s.acl}})
		if errors.Is(err, zk.ErrNodeExists) { // an earlier attempt, whose answer was lost, has created it
			err = s.conditional(ctx, id, set)
		}
	}
	return err
}

// conditional carries out ops if this process holds the destination's lease.
func (s *Store) conditional(ctx context.Context, id meta.Identity, ops []any) error {
	s.mu.Lock()
	l := s.leases[id.Destination]
	s.mu.Unlock()
	if l == nil {
		return fmt.Errorf("%w: it holds no lease", meta.ErrFenced)
	}
	return l.do(ctx, ops)
}

func (s records) Delete(ctx context.Context, id meta.Identity) error {
	at, err := s.record(id)
	if err != nil {
		return err
	}
	err = s.conditional(ctx, id, []any{&zk.DeleteRequest{Path: at, Version: -1}})
	if err != nil && !errors.Is(err, zk.ErrNoNode) {
		return fmt.Errorf("position of %s not deleted: %w", id, s.explain(err, at))
	}
	if s.canal != nil {
		s.canal.saved(id, nil)
	}
	return nil
}

func (s *Store) children(ctx context.Context, at string) (names []string, err error) {
	err = s.retry(ctx, func() error {
		if err := s.authenticate(ctx); err != nil {
			return err
		}
		names, err = call(ctx, s, func() ([]string, error) {
			names, _, err := s.conn.Children(at)
			return names, err
		})
		return err
	})
	if errors.Is(err, zk.ErrNoNode) {
		return nil, nil
	}
	if err != nil {
		return nil, s.explain(err, at)
	}
	return names, nil
}

// List implements meta.Store. Nodes that are not cursors are ignored.
func (s *Store) List(ctx context.Context, destination string) ([]meta.Identity, error) {
	dirs := []string{meta.Escape(destination)}
	if destination == "" {
		var err error
		if dirs, err = s.children(ctx, s.destinations()); err != nil {
			return nil, err
		}
	}
	var ids []meta.Identity
	for _, dir := range dirs {
		d, ok := meta.Unescape(dir)
		if !ok {
			continue
		}
		names, err := s.children(ctx, s.subscriptions(d))
		if err != nil {
			return nil, err
		}
		silence.Progress(ctx)
		for _, name := range names {
			c, ok := meta.Unescape(name)
			if id := (meta.Identity{Destination: d, Client: c}); ok && id.Validate() == nil {
				ids = append(ids, id)
			}
		}
	}
	meta.SortIdentities(ids)
	return ids, nil
}

// pack compresses a large record. What does not fit a znode is an error.
func pack(data []byte) ([]byte, error) {
	if len(data) <= plainRecord {
		return data, nil
	}
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, err := w.Write(data)
	if err = errors.Join(err, w.Close()); err != nil {
		return nil, err
	}
	if b.Len() > maxNode {
		return nil, errcode.StateTooLarge.Errorf("the saved position tracks too many partitions: it takes %d bytes compressed, and a ZooKeeper node holds %d", b.Len(), maxNode).
			WithFix("split the sink's tables over several sinks, or keep saved positions in files (meta.file)")
	}
	return b.Bytes(), nil
}

// unpack undoes pack.
func unpack(data []byte) ([]byte, error) {
	if !bytes.HasPrefix(data, []byte{0x1f, 0x8b}) {
		return data, nil
	}
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	out, err := io.ReadAll(io.LimitReader(r, meta.MaxRecord+1))
	if err == nil && len(out) > meta.MaxRecord {
		err = fmt.Errorf("larger than %d bytes", meta.MaxRecord)
	}
	return out, err
}
