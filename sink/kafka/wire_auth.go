package kafka

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/segmentio/kafka-go/protocol/saslauthenticate"
	"github.com/segmentio/kafka-go/protocol/saslhandshake"
	"github.com/segmentio/kafka-go/sasl"

	"github.com/binlogmq/binlogmq/internal/errcode"
)

// AuthError reports that a broker rejected the SASL login.
type AuthError struct {
	Broker string
	Err    error
}

func (e *AuthError) Error() string {
	return errcode.KafkaAuthentication.Prefix(fmt.Sprintf("kafka: authentication failed at broker %s: %v; fix: check the mechanism, user and password or token in kafka.sasl, and that the listener uses SASL", e.Broker, e.Err))
}

// ErrorCode returns the stable code of the error.
func (e *AuthError) ErrorCode() string { return string(errcode.KafkaAuthentication) }

// Unwrap returns the cause.
func (e *AuthError) Unwrap() error { return e.Err }

func (d *dialer) authenticate(ctx context.Context, c *conn) error {
	host, port, _ := net.SplitHostPort(c.addr)
	n, _ := strconv.Atoi(port)
	ctx = sasl.WithMetadata(ctx, &sasl.Metadata{Host: host, Port: n})

	m, err := c.roundTrip(ctx, &saslhandshake.Request{Mechanism: d.mech.Name()})
	if err != nil {
		return fmt.Errorf("kafka: broker %s: SASL handshake: %w", c.addr, err)
	}
	if res := m.(*saslhandshake.Response); res.ErrorCode != codeNoError {
		return &AuthError{c.addr, fmt.Errorf("%w; the broker offers %q, not %s", &Error{Code: res.ErrorCode}, res.Mechanisms, d.mech.Name())}
	}
	state, out, err := d.mech.Start(ctx)
	if errcode.Of(err) != "" { // the secret is unavailable
		return err
	}
	if err != nil {
		return &AuthError{c.addr, err}
	}
	for done := false; !done; {
		m, err := c.roundTrip(ctx, &saslauthenticate.Request{AuthBytes: out})
		if err != nil {
			if errors.Is(err, io.EOF) {
				return &AuthError{c.addr, errors.New("connection closed")}
			}
			return fmt.Errorf("kafka: broker %s: SASL authentication: %w", c.addr, err)
		}
		res := m.(*saslauthenticate.Response)
		if res.ErrorCode != codeNoError {
			return &AuthError{c.addr, &Error{Code: res.ErrorCode, Message: res.ErrorMessage}}
		}
		if res.SessionLifetimeMs > 0 {
			// KIP-368: Reconnect before the broker expires the session.
			c.expires = time.Now().Add(time.Duration(res.SessionLifetimeMs) * time.Millisecond * 8 / 10)
		}
		if done, out, err = state.Next(ctx, res.AuthBytes); err != nil {
			return &AuthError{c.addr, err}
		}
	}
	return nil
}

// expired reports whether the broker is about to require a new login.
func (c *conn) expired() bool { return !c.expires.IsZero() && time.Now().After(c.expires) }
