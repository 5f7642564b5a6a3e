package wire

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/segmentio/kafka-go/protocol"
	"github.com/segmentio/kafka-go/protocol/apiversions"
	"github.com/segmentio/kafka-go/sasl"

	"github.com/binlogmq/binlogmq/internal/lib/auth/credential"
	"github.com/binlogmq/binlogmq/internal/lib/dial/rawsock"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const (
	maxResponse = 64 << 20 // no answer that we ask for is larger
	maxApiKey   = 128      // keys above are not used here
)

// Dialer opens connections. It is immutable and safe for concurrent use.
type Dialer struct {
	Seeds     []string // the configured addresses; brokers have advertised all others
	ClientID  string
	TLS       *tls.Config
	CAFile    string
	Mechanism sasl.Mechanism
	Timeout   time.Duration // for a connection with its handshakes

	RequestTimeout time.Duration // for each later request; 0: none

	Connect func(ctx context.Context, network, address string) (net.Conn, error) // nil: a net.Dialer
}

// Conn is a connection to one broker after its handshakes. The goroutine that
// opened it owns it.
type Conn struct {
	net.Conn
	br       *bufio.Reader
	Addr     string
	clientID string
	versions [maxApiKey]versionRange
	corr     int32
	Expires  time.Time // the broker wants authentication again; zero: never
	Renewer  *Dialer   // if set, logs in again when the session expires

	timeout   time.Duration // for one request; 0: none
	throttled int           // Fetch requests that a quota has delayed
}

type versionRange struct {
	min, max int16
	ok       bool
}

// Dial connects to addr, with TLS and SASL as configured, and learns the
// broker's API versions.
func (d *Dialer) Dial(ctx context.Context, addr string) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()
	conf, err := credential.ForAddress(d.TLS, d.CAFile, addr)
	if err != nil {
		return nil, err
	}
	connect := d.Connect
	if connect == nil {
		connect = new(net.Dialer).DialContext
	}
	raw, err := connect(ctx, "tcp", addr)
	if err != nil {
		return nil, errcode.KafkaUnreachable.Errorf("kafka: connecting to broker %s: %w", addr, err).
			WithFix(d.fix(addr, "check that the broker is running and reachable at this address"))
	}
	raw = rawsock.Wrap(raw)
	c := &Conn{Conn: raw, Addr: addr, clientID: d.ClientID, timeout: d.RequestTimeout}
	if conf != nil {
		c.Conn = tls.Client(raw, conf)
	}
	c.br = bufio.NewReaderSize(c.Conn, 16<<10)
	if err := d.handshake(ctx, c); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// AdvertisedFix is the advice for an address that comes from the cluster's metadata.
const AdvertisedFix = "the cluster advertised this address, so if it is wrong for this host, correct advertised.listeners on the broker"

// fix completes the advice for a failed connection.
func (d *Dialer) fix(addr, advice string) string {
	if slices.Contains(d.Seeds, addr) {
		return advice
	}
	return advice + "; " + AdvertisedFix
}

func (d *Dialer) handshake(ctx context.Context, c *Conn) error {
	if t, ok := c.Conn.(*tls.Conn); ok {
		if err := t.HandshakeContext(ctx); err != nil {
			fix := credential.NegotiationFix(err.Error(), "kafka.tls", d.fix(c.Addr, "check kafka.tls, and that the listener uses TLS"))
			return errcode.KafkaTLS.Errorf("kafka: TLS with broker %s failed: %w", c.Addr, err).WithFix(fix)
		}
	}
	// Version 0 is what every broker answers, whatever it is.
	m, err := c.exchange(ctx, &apiversions.Request{}, 0)
	if err != nil {
		fix := "check that this address leads to a Kafka broker"
		if d.TLS == nil && (errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)) {
			fix = "set kafka.tls if the listener expects TLS"
		}
		err = errcode.Errorf("%w", err).WithFix(d.fix(c.Addr, fix))
		return errcode.KafkaUnreachable.Wrap(fmt.Errorf("kafka: handshake with broker %s failed: %w", c.Addr, err))
	}
	res := m.(*apiversions.Response)
	if res.ErrorCode != CodeNoError {
		return fmt.Errorf("kafka: broker %s: get API versions: %w", c.Addr, &Error{Code: res.ErrorCode})
	}
	for _, k := range res.ApiKeys {
		if k.ApiKey >= 0 && k.ApiKey < maxApiKey {
			c.versions[k.ApiKey] = versionRange{k.MinVersion, k.MaxVersion, true}
		}
	}
	if d.Mechanism != nil {
		return d.authenticate(ctx, c)
	}
	return nil
}

// Version picks the highest version of an API within lo and hi that the broker has.
func (c *Conn) Version(key protocol.ApiKey, lo, hi int16) (int16, error) {
	var r versionRange
	if key >= 0 && key < maxApiKey {
		r = c.versions[key]
	}
	if !r.ok && !c.versions[ProduceKey].ok {
		return 0, unsupported(fmt.Errorf("%s is not a broker, but probably a controller's listener", c.Addr), "use a broker's port in kafka.brokers, usually 9092")
	}
	v := min(hi, r.max)
	if !r.ok || v < lo || v < r.min {
		err := fmt.Errorf("broker %s supports %s versions %d to %d, but binlogmq needs %d to %d", c.Addr, key, r.min, r.max, lo, hi)
		remedy := "use Apache Kafka 2.5 or newer"
		if key == FetchKey {
			remedy += ", or set delivery: at_least_once, which does not read topics"
		}
		return 0, unsupported(err, remedy)
	}
	return v, nil
}

// RoundTrip sends a request and waits for its answer, until ctx ends.
func (c *Conn) RoundTrip(ctx context.Context, msg protocol.Message) (protocol.Message, error) {
	key := msg.ApiKey()
	v, err := c.Version(key, key.MinVersion(), key.MaxVersion())
	if err != nil {
		return nil, err
	}
	return c.exchange(ctx, msg, v)
}

func (c *Conn) exchange(ctx context.Context, msg protocol.Message, version int16) (protocol.Message, error) {
	frame, err := c.converse(ctx, nil, func() error {
		return protocol.WriteRequest(c.Conn, version, c.corr, c.clientID, msg)
	})
	if err != nil {
		return nil, err
	}
	return decodeResponse(frame, msg.ApiKey(), version, c.corr)
}

// rawExchange sends a request whose body is appended by body, and returns the
// answer's frame. The version must be one that is not "flexible".
func (c *Conn) rawExchange(ctx context.Context, key protocol.ApiKey, version int16, buf []byte, body func([]byte) []byte) ([]byte, error) {
	if _, err := c.Version(key, version, version); err != nil {
		return nil, err
	}
	frame, err := c.converse(ctx, buf, func() error { return c.writeRequest(key, version, body) })
	if err != nil {
		return nil, err
	}
	if got := int32(binary.BigEndian.Uint32(frame[4:])); got != c.corr {
		return nil, fmt.Errorf("kafka: out-of-order response (correlation id %d, not %d)", got, c.corr)
	}
	return frame, nil
}

// writeRequest sends a request header, followed by what body appends.
func (c *Conn) writeRequest(key protocol.ApiKey, version int16, body func([]byte) []byte) error {
	be := binary.BigEndian
	b := be.AppendUint16(make([]byte, 4, 256), uint16(key))
	b = be.AppendUint16(b, uint16(version))
	b = be.AppendUint32(b, uint32(c.corr))
	b = be.AppendUint16(b, uint16(len(c.clientID)))
	b = append(b, c.clientID...)
	b = body(b)
	be.PutUint32(b, uint32(len(b)-4))
	_, err := c.Write(b)
	return err
}

// converse writes one request and reads one answer, until ctx ends. It reuses buf, which may be nil.
func (c *Conn) converse(ctx context.Context, buf []byte, write func() error) (_ []byte, err error) {
	if c.Renewer != nil && c.Expired() {
		c.Expires = time.Time{}
		if err := c.Renewer.authenticate(ctx, c); err != nil {
			return nil, err
		}
	}
	if c.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.timeout)
		defer cancel()
	}
	deadline, _ := ctx.Deadline() // none: the zero time, no deadline
	if err := c.SetDeadline(deadline); err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { c.SetDeadline(time.Unix(1, 0)) }) //nolint:errcheck // the connection is broken then anyway
	defer func() {
		if !stop() && ctx.Err() != nil && err != nil {
			err = fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
	}()
	c.corr++
	if err := write(); err != nil {
		return nil, err
	}
	return c.ReadFrame(buf)
}

// ReadFrame reads one response into buf, grown as needed: its size, its
// correlation id and its body.
func (c *Conn) ReadFrame(buf []byte) ([]byte, error) {
	var head [4]byte
	if _, err := io.ReadFull(c.br, head[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(head[:])
	if head[0] == 0x15 && head[1] == 3 { // a TLS alert
		return nil, errcode.KafkaTLS.Errorf("the listener at %s expects TLS", c.Addr).WithFix("set kafka.tls")
	}
	if n < 4 || n > maxResponse {
		return nil, errcode.KafkaUnreachable.Errorf("%s does not speak the Kafka protocol (first bytes %q)", c.Addr, head[:]).WithFix("check the port and kafka.tls")
	}
	size := 4 + int(n)
	buf = append(buf[:0], head[:]...)
	// Grows as bytes arrive: a length alone allocates little.
	for len(buf) < size {
		step := min(size-len(buf), max(8*len(buf), 16<<10))
		at := len(buf)
		buf = slices.Grow(buf, step)[:at+step]
		if _, err := io.ReadFull(c.br, buf[at:]); err != nil {
			if err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return nil, err
		}
	}
	return buf, nil
}

// decodeResponse decodes a frame by kafka-go's tables. Those trust array lengths:
// the frame's own correlation id is checked before, a panic becomes an error.
func decodeResponse(frame []byte, key protocol.ApiKey, version int16, corr int32) (msg protocol.Message, err error) {
	if got := int32(binary.BigEndian.Uint32(frame[4:])); got != corr {
		return nil, fmt.Errorf("kafka: out-of-order response (correlation id %d, not %d)", got, corr)
	}
	defer func() {
		if r := recover(); r != nil {
			msg, err = nil, fmt.Errorf("kafka: decode the %s response: %v", key, r)
		}
	}()
	_, msg, err = protocol.ReadResponse(bytes.NewReader(frame), key, version)
	if err != nil {
		return nil, fmt.Errorf("kafka: decode the %s response: %w", key, err)
	}
	return msg, nil
}
