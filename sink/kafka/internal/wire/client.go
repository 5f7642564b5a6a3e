package wire

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/segmentio/kafka-go/protocol"
	"github.com/segmentio/kafka-go/protocol/metadata"

	"github.com/binlogmq/binlogmq/internal/lib/cancelable"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Client sends requests that any broker answers, one at a time, over one
// connection that it keeps. Safe for concurrent use.
type Client struct {
	d       *Dialer
	brokers *Brokers
	timeout time.Duration // for one request, and for each attempt to connect

	lock cancelable.Mutex
	conn *Conn

	end  context.Context // ends with Close
	stop context.CancelFunc
}

// ErrClosed is the error of requests after Close.
var ErrClosed = errors.New("kafka: the sink is closed")

// NewClient returns a client that connects on first use.
func NewClient(d *Dialer, brokers *Brokers, timeout time.Duration) *Client {
	cl := &Client{d: d, brokers: brokers, timeout: timeout, lock: cancelable.NewMutex()}
	cl.end, cl.stop = context.WithCancel(context.Background())
	return cl
}

// do asks the connected broker, or the next of those known. It does not repeat.
func (cl *Client) do(ctx context.Context, msg protocol.Message) (protocol.Message, error) {
	if cl.lock.LockUnless(ctx) != nil {
		return nil, context.Cause(ctx)
	}
	defer cl.lock.Unlock()
	if cl.end.Err() != nil {
		return nil, ErrClosed
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer cl.AfterClose(func() { cancel(ErrClosed) })()

	reused := cl.conn != nil
	for {
		if cl.conn == nil || cl.conn.Expired() {
			cl.hangUp()
			c, err := cl.connect(ctx)
			if err != nil {
				return nil, err
			}
			cl.conn = c
		}
		res, err := cl.roundTrip(ctx, msg)
		if err == nil {
			if m, ok := res.(*metadata.Response); ok {
				cl.brokers.learn(m)
			}
			return res, nil
		}
		addr := cl.conn.Addr
		cl.brokers.failed(addr)
		cl.hangUp()
		// The broker closes connections that were idle: then, and only then, once more.
		if !reused || ctx.Err() != nil {
			if errors.Is(err, io.EOF) && cl.d.Mechanism == nil {
				err = errcode.Errorf("connection closed (%w)", err).WithFix("set kafka.sasl if the listener expects SASL")
			}
			return nil, errcode.KafkaUnreachable.Wrap(fmt.Errorf("kafka: broker %s: %w", addr, err))
		}
		reused = false
	}
}

// Supports returns an error unless the connected broker has an API version.
func (cl *Client) Supports(ctx context.Context, key protocol.ApiKey, version int16) error {
	if cl.lock.LockUnless(ctx) != nil {
		return context.Cause(ctx)
	}
	defer cl.lock.Unlock()
	if cl.conn == nil {
		return errors.New("kafka: the connection was closed")
	}
	_, err := cl.conn.Version(key, version, version)
	return err
}

func (cl *Client) roundTrip(ctx context.Context, msg protocol.Message) (protocol.Message, error) {
	ctx, cancel := context.WithTimeout(ctx, cl.timeout)
	defer cancel()
	return cl.conn.RoundTrip(ctx, msg)
}

// connect tries every address once.
func (cl *Client) connect(ctx context.Context) (*Conn, error) {
	var errs []error
	for _, addr := range cl.brokers.candidates() {
		c, err := cl.dial(ctx, addr)
		if err == nil {
			return c, nil
		}
		cl.brokers.failed(addr)
		if !slices.ContainsFunc(errs, func(e error) bool { return e.Error() == err.Error() }) {
			errs = append(errs, err)
		}
		if ctx.Err() != nil {
			break
		}
	}
	return nil, errors.Join(errs...)
}

func (cl *Client) dial(ctx context.Context, addr string) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, cl.timeout)
	defer cancel()
	return cl.d.Dial(ctx, addr)
}

func (cl *Client) hangUp() {
	if cl.conn != nil {
		cl.conn.Close()
		cl.conn = nil
	}
}

// Disconnect waits for the current request and closes the connection. The next
// request opens another.
func (cl *Client) Disconnect() {
	cl.lock.Lock()
	defer cl.lock.Unlock()
	cl.hangUp()
}

// Close cancels the current request and closes the connection for good.
func (cl *Client) Close() {
	cl.stop()
	cl.Disconnect()
}

// AfterClose calls f in its own goroutine once the client is closed, as
// context.AfterFunc does.
func (cl *Client) AfterClose(f func()) (stop func() bool) { return context.AfterFunc(cl.end, f) }

// BrokerAddr returns a broker's host:port.
func BrokerAddr(b metadata.ResponseBroker) string {
	return net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
}

// Ask is do with the answer's type.
func Ask[R protocol.Message](ctx context.Context, cl *Client, msg protocol.Message) (R, error) {
	res, err := cl.do(ctx, msg)
	if err != nil {
		var zero R
		return zero, err
	}
	return res.(R), nil
}
