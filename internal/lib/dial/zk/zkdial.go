// Package zk provides ZooKeeper connections that expose details hidden by
// the client library.
package zk

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/auth/credential"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Dialer dials ZooKeeper for the client library. It captures the negotiated
// session timeout, which the client does not expose. It also detects an
// unresponsive server sooner, so that another can be tried before the lease
// expires.
type Dialer struct {
	TLS     *tls.Config   // nil: plain TCP
	CAFile  string        // if set, read for each connection
	Timeout time.Duration // of the session, as it is asked for
	granted atomic.Int64  // in nanoseconds; 0: no session yet

	// OnRollback, if set, reports that a server has less history than the client has seen.
	OnRollback func(address string)

	heard    atomic.Pointer[time.Time]       // when a server last sent something; nil before that
	mismatch atomic.Pointer[errcode.Message] // see Mismatch
}

// Mismatch returns the cause and its fix if TLS could not be negotiated since the last connection,
// and else nil. The client library only logs the errors of Dial.
func (d *Dialer) Mismatch() *errcode.Message { return d.mismatch.Load() }

// Granted returns the session timeout that a server has granted last; 0 before the first session. It is safe for concurrent use.
func (d *Dialer) Granted() time.Duration { return time.Duration(d.granted.Load()) }

// Hold is for how long what the session holds is provably held after ZooKeeper was heard last: two thirds of the session timeout, be it the
// one that is asked for or a shorter one that is granted. It is safe for concurrent use.
func (d *Dialer) Hold() time.Duration { return d.session() * 2 / 3 }

func (d *Dialer) session() time.Duration {
	if g := d.Granted(); g > 0 {
		return min(d.Timeout, g)
	}
	return d.Timeout
}

// Dial is for zk.WithDialer.
func (d *Dialer) Dial(network, address string, timeout time.Duration) (net.Conn, error) {
	c, err := d.dial(network, address, timeout)
	if err != nil {
		return nil, err
	}
	return &conn{Conn: c, d: d, address: address}, nil
}

func (d *Dialer) dial(network, address string, timeout time.Duration) (net.Conn, error) {
	timeout = min(timeout, silence(d.Timeout))
	conf, err := credential.ForAddress(d.TLS, d.CAFile, address)
	if err != nil {
		return nil, err
	}
	var c net.Conn
	if conf != nil {
		c, err = tls.DialWithDialer(&net.Dialer{Timeout: timeout}, network, address, conf)
	} else {
		c, err = net.DialTimeout(network, address, timeout)
	}
	if err != nil {
		if fix := credential.NegotiationFix(err.Error(), "meta.zookeeper.tls", ""); fix != "" {
			d.mismatch.Store(&errcode.Message{Problem: err.Error(), Fix: fix})
		}
		return nil, err
	}
	d.mismatch.Store(nil)
	return c, nil
}

// silence is how long a server may say nothing: more than a third of the session timeout, at which the client pings, and
// so much less than two thirds, for which a lease lasts, that another server can be asked meanwhile.
func silence(sessionTimeout time.Duration) time.Duration { return sessionTimeout * 5 / 12 }

// conn is one connection. The client reads it from one goroutine.
type conn struct {
	net.Conn
	d       *Dialer
	address string
	head    []byte    // of the server's first packet
	standIn io.Reader // replaces the server's answer; see rolledBack
}

// helloSize is how many bytes of the server's first packet, a ConnectResponse, matter: length, protocol version, session
// timeout in milliseconds, session id.
const helloSize = 4 + 4 + 4 + 8

func (c *conn) Read(p []byte) (int, error) {
	if c.standIn != nil {
		return c.standIn.Read(p)
	}
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.d.heard.Store(new(time.Now()))
	} else if len(c.head) == 0 && c.d.rolledBack(c.address, err) {
		c.standIn = bytes.NewReader(expiredResponse)
		return c.standIn.Read(p)
	}
	if missing := helloSize - len(c.head); missing > 0 && n > 0 {
		c.head = append(c.head, p[:min(missing, n)]...)
		if len(c.head) == helloSize && binary.BigEndian.Uint64(c.head[12:]) != 0 { // session id 0: expired
			c.d.granted.Store(int64(time.Duration(binary.BigEndian.Uint32(c.head[8:])) * time.Millisecond))
		}
	}
	return n, err
}

func (c *conn) SetReadDeadline(t time.Time) error { return c.Conn.SetReadDeadline(c.earlier(t)) }

func (c *conn) SetWriteDeadline(t time.Time) error { return c.Conn.SetWriteDeadline(c.earlier(t)) }

func (c *conn) earlier(t time.Time) time.Time {
	if latest := time.Now().Add(silence(c.d.session())); t.After(latest) {
		return latest
	}
	return t
}
