package wire

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

const maxRedirects = 20

// Options configure a Client. The zero value of a duration means its default.
type Options struct {
	URL   string      // pulsar://host:6650 or pulsar+ssl://host:6651; several hosts separated by commas
	Token string      // JSON web token; "": none
	TLS   *tls.Config // for pulsar+ssl; nil: the system's roots. With a client certificate and no token it also authenticates.

	Tokens TokenSource // if set, replaces Token
	CAFile string      // if set, read for each connection; replaces TLS.RootCAs

	ConnectTimeout   time.Duration // for a connection with its handshakes; 10 s
	OperationTimeout time.Duration // for a request; 10 s
	KeepAlive        time.Duration // idle time before a ping, and the timeout of that ping; 20 s

	Logger *slog.Logger // slog.Default()
}

// Client connects to one cluster. It is safe for concurrent use.
type Client struct {
	o      Options
	hosts  []string
	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup // connections

	ids  atomic.Uint64 // of requests and producers
	host atomic.Uint32 // index of the service host used now

	mu     sync.Mutex
	closed bool
	pool   map[address]*slot

	scanners idleScanners

	lastError struct { // see Complaint
		sync.Mutex
		err error
		at  time.Time
	}
}

// slot holds one connection. sem is held while dialing.
type slot struct {
	sem chan struct{}
	n   *conn
}

// New returns a client. It connects on first use.
func New(o Options) (*Client, error) {
	scheme, hosts, _ := strings.Cut(o.URL, "://")
	switch scheme {
	case "pulsar":
		o.TLS = nil
	case "pulsar+ssl":
		if o.TLS == nil {
			o.TLS = &tls.Config{MinVersion: tls.VersionTLS12}
		}
	default:
		return nil, fmt.Errorf("url %q must begin with pulsar:// or pulsar+ssl://", o.URL)
	}
	port := "6650"
	if o.TLS != nil {
		port = "6651"
	}
	def := func(d *time.Duration, v time.Duration) {
		if *d <= 0 {
			*d = v
		}
	}
	def(&o.ConnectTimeout, 10*time.Second)
	def(&o.OperationTimeout, 10*time.Second)
	def(&o.KeepAlive, 20*time.Second)
	o.Logger = cmp.Or(o.Logger, slog.Default())
	c := &Client{o: o, pool: map[address]*slot{}}
	for host := range strings.SplitSeq(strings.TrimSuffix(hosts, "/"), ",") {
		h, err := hostPort(host, port)
		if err != nil {
			return nil, err
		}
		c.hosts = append(c.hosts, h)
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c, nil
}

func hostPort(s, port string) (string, error) {
	s = strings.TrimSpace(s)
	if s == "" || strings.ContainsAny(s, "/@ ") {
		return "", fmt.Errorf("%q is not HOST:PORT", s)
	}
	if _, _, err := net.SplitHostPort(s); err == nil {
		return s, nil
	}
	return net.JoinHostPort(strings.Trim(s, "[]"), port), nil
}

// Close ends all connections and waits for their goroutines. Close the producers first.
func (c *Client) Close() {
	c.mu.Lock()
	c.closed = true
	pool := c.pool
	c.pool = nil
	c.mu.Unlock()
	c.cancel()
	for _, s := range pool {
		s.sem <- struct{}{} // a dial under way ends with c.ctx
		if s.n != nil {
			s.n.fail(ErrClosed)
		}
	}
	c.wg.Wait()
}

// Complaint returns the latest background error of the past minute, or nil.
func (c *Client) Complaint() error {
	c.lastError.Lock()
	defer c.lastError.Unlock()
	if time.Since(c.lastError.at) > time.Minute {
		return nil
	}
	return c.lastError.err
}

func (c *Client) recordError(err error) {
	if errors.Is(err, context.Canceled) || errors.Is(err, ErrClosed) {
		return
	}
	c.lastError.Lock()
	c.lastError.err, c.lastError.at = err, time.Now()
	c.lastError.Unlock()
	c.o.Logger.Debug("pulsar: producer interrupted", "error", err)
}

// bound returns a context that ends with the client too.
func (c *Client) bound(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, c.o.OperationTimeout)
	stop := context.AfterFunc(c.ctx, cancel)
	return ctx, func() { stop(); cancel() }
}

// conn returns the connection to a broker, made if need be.
func (c *Client) conn(ctx context.Context, addr address) (*conn, error) {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return nil, ErrClosed
	}
	s := c.pool[addr]
	if s == nil {
		s = &slot{sem: make(chan struct{}, 1)}
		c.pool[addr] = s
	}
	c.mu.Unlock()
	select {
	case s.sem <- struct{}{}:
	case <-ctx.Done():
		return nil, fmt.Errorf("connecting to broker %s: %w", addr.dial, ctx.Err())
	}
	defer func() { <-s.sem }()
	if err := c.ctx.Err(); err != nil {
		return nil, ErrClosed
	}
	if s.n != nil && !s.n.dead.Load() {
		return s.n, nil
	}
	n, err := c.dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	s.n = n
	return n, nil
}

// service returns a connection to one of the URL's hosts, skipping unreachable
// ones.
func (c *Client) service(ctx context.Context) (*conn, error) {
	var errs []error
	for attempt := range c.hosts {
		i := c.host.Load()
		hasNext := attempt < len(c.hosts)-1
		n, err := c.serviceAt(ctx, c.hosts[int(i)%len(c.hosts)], hasNext)
		if err == nil {
			return n, nil
		}
		errs = append(errs, err)
		c.host.CompareAndSwap(i, i+1)
		if ctx.Err() != nil {
			break
		}
	}
	return nil, errors.Join(errs...)
}

// serviceAt connects to one of the URL's hosts. A frozen one must leave time for the next,
// or the first request of each new client would fail.
func (c *Client) serviceAt(ctx context.Context, host string, hasNext bool) (*conn, error) {
	if hasNext {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.o.OperationTimeout/2)
		defer cancel()
	}
	return c.conn(ctx, address{host, host})
}

// Partitions returns the partition count, or 0 for a non-partitioned topic. The
// broker may auto-create the topic.
func (c *Client) Partitions(ctx context.Context, topic string) (int, error) {
	return c.partitions(ctx, topic, true)
}

// ExistingPartitions is like Partitions, but fails with CodeTopicNotFound instead
// of creating the topic. Brokers without PIP-344 treat it like Partitions.
func (c *Client) ExistingPartitions(ctx context.Context, topic string) (int, error) {
	return c.partitions(ctx, topic, false)
}

// Ping checks that the cluster serves requests by looking up a topic, which need
// not exist. A protocol-level PING would stop at a proxy.
func (c *Client) Ping(ctx context.Context, topic string) error {
	ctx, cancel := c.bound(ctx)
	defer cancel()
	if _, err := c.service(ctx); err != nil {
		return err
	}
	_, err := c.lookup(ctx, topic)
	if Forbidden(err) {
		return nil // a broker responded
	}
	return err
}

func (c *Client) partitions(ctx context.Context, topic string, create bool) (int, error) {
	ctx, cancel := c.bound(ctx)
	defer cancel()
	n, err := c.service(ctx)
	if err != nil {
		return 0, err
	}
	id := c.ids.Add(1)
	b := appendText(nil, partitionedTopic, topic)
	b = appendNum(b, partitionedRequestID, id)
	if !create {
		b = appendBool(b, partitionedMetadataAutoCreationEnabled, false)
	}
	a, err := n.request(ctx, "getting the partition count of", topic, cmdPartitionedMetadata, id, b)
	if err != nil {
		return 0, err
	}
	if a.typ != cmdPartitionedAnswer || a.partitions < 0 || a.partitions > 1<<20 {
		return 0, n.localError("getting the partition count of", topic, "invalid response")
	}
	return int(a.partitions), nil
}

// lookup returns a connection to the broker that serves a topic.
func (c *Client) lookup(ctx context.Context, topic string) (*conn, error) {
	const op = "looking up"
	n, err := c.service(ctx)
	if err != nil {
		return nil, err
	}
	service := n.addr.dial
	authoritative := false
	for range maxRedirects {
		id := c.ids.Add(1)
		b := appendText(nil, lookupTopic, topic)
		b = appendNum(b, lookupRequestID, id)
		if authoritative {
			b = appendBool(b, lookupAuthoritative, true)
		}
		a, err := n.request(ctx, op, topic, cmdLookup, id, b)
		if err != nil {
			return nil, err
		}
		url := a.lookup.url
		if c.o.TLS != nil {
			url = a.lookup.tlsURL
		}
		_, host, _ := strings.Cut(url, "://")
		host, err = hostPort(strings.TrimSuffix(host, "/"), "6650")
		if a.typ != cmdLookupAnswer || err != nil {
			return nil, n.localError(op, topic, fmt.Sprintf("the broker advertises no usable address (%q); check that its TLS listeners match the URL scheme", url))
		}
		addr := address{broker: host, dial: host}
		if a.lookup.proxied {
			addr.dial = service
		}
		if n, err = c.conn(ctx, addr); err != nil {
			return nil, err
		}
		if !a.lookup.redirect {
			return n, nil
		}
		authoritative = a.lookup.authoritative
		c.o.Logger.Debug("pulsar: lookup redirected", "topic", topic, "broker", host)
	}
	return nil, n.localError(op, topic, "too many redirects")
}

func newBackoff() retry.Backoff {
	return retry.Backoff{Min: 50 * time.Millisecond, Max: 5 * time.Second}
}
