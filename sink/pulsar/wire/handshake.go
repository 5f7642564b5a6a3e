package wire

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/auth/credential"
	"github.com/binlogmq/binlogmq/internal/lib/dial/rawsock"
)

// connect connects and shakes hands.
func (c *Client) connect(ctx context.Context, addr address) (*conn, *bufio.Reader, error) {
	ctx, cancel := context.WithTimeout(ctx, c.o.ConnectTimeout)
	defer cancel()
	token, err := c.token(ctx)
	if err != nil {
		return nil, nil, err
	}
	conf, err := credential.ForAddress(c.o.TLS, c.o.CAFile, addr.dial)
	if err != nil {
		return nil, nil, err
	}
	raw, err := new(net.Dialer).DialContext(ctx, "tcp", addr.dial)
	if err != nil {
		return nil, nil, fmt.Errorf("connecting to broker %s: %w", addr.dial, err)
	}
	nc := rawsock.Wrap(raw)
	// The deadline must hold for what knows no context too.
	stop := context.AfterFunc(ctx, func() { raw.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	if conf != nil {
		t := tls.Client(nc, conf)
		if err := t.HandshakeContext(ctx); err != nil {
			nc.Close()
			return nil, nil, fmt.Errorf("TLS with broker %s: %w", addr.dial, err)
		}
		nc = t
	}
	n := &conn{client: c, addr: addr, nc: nc, maxMessage: defaultMaxMessage, done: make(chan struct{}),
		requests: map[uint64]chan answer{}, producers: map[uint64]*Producer{}}
	n.wake.L = &n.mu
	br := bufio.NewReaderSize(nc, maxFrame)
	if err := n.handshake(br, token); err != nil {
		nc.Close()
		if ctx.Err() != nil {
			err = fmt.Errorf("%w (%w)", err, ctx.Err())
		}
		if _, fromBroker := errors.AsType[*Error](err); fromBroker {
			return nil, nil, err
		}
		return nil, nil, fmt.Errorf("broker %s: %w", addr.dial, err)
	}
	if !stop() {
		nc.Close()
		return nil, nil, fmt.Errorf("broker %s: %w", addr.dial, ctx.Err())
	}
	return n, br, nil
}

func (n *conn) handshake(br *bufio.Reader, token string) error {
	b := appendText(nil, connectClientVersion, clientVersion)
	b = appendText(b, connectAuthData, token)
	b = appendNum(b, connectProtocolVersion, protocolVersion)
	b = appendText(b, connectAuthMethodName, n.client.authMethod())
	if n.addr.broker != n.addr.dial {
		b = appendText(b, connectProxyToBrokerURL, n.addr.broker)
	}
	b = appendData(b, connectFeatureFlags, appendBool(nil, featureSupportsAuthRefresh, true))
	if _, err := n.nc.Write(appendCommand(nil, cmdConnect, b)); err != nil {
		return err
	}
	var f fields
	for {
		cmd, size, err := readFrame(br)
		if err != nil {
			return err
		}
		typ, body, err := parseCommand(cmd)
		if err == nil {
			err = f.parse(body)
		}
		if err != nil {
			return err
		}
		switch typ {
		case cmdConnected:
			if m := f.int(connectedMaxMessageSize, 0); m > 0 && m < 1<<31 {
				n.maxMessage = int(m)
			}
			_, err = br.Discard(size)
			return err
		case cmdError:
			return &Error{Code: int(f.uint(errorError)), Op: "connecting", Broker: n.addr.dial, Message: f.text(errorMessage)}
		case cmdAuthChallenge:
			if _, err := n.nc.Write(appendCommand(nil, cmdAuthResponse, n.client.authResponse(token))); err != nil {
				return err
			}
		default:
			return fmt.Errorf("unexpected command %d during the handshake", typ)
		}
		if _, err := br.Discard(size); err != nil {
			return err
		}
	}
}
