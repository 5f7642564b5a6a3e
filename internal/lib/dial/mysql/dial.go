package mysql

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/internal/lib/auth/credential"
	"github.com/binlogmq/binlogmq/internal/lib/dial/rawsock"
)

// Dialer holds the settings of a login.
type Dialer struct {
	User         string
	Password     string
	PasswordFunc func(ctx context.Context, address string) (string, error) // replaces Password
	TLS          *tls.Config                                               // nil: unverified TLS over TCP, if the server offers it
	DisableTLS   bool                                                      // a nil TLS means clear text
	CAFile       string
	Origin       credential.Origin
	Timeout      time.Duration // to connect and log in; 0: 10 s
	Yields       bool          // while logins take turns, the others go first
}

// Dial connects to host:port or the path of a Unix socket. If the server refuses the
// login, or has refused it and the pause is not over, the error is a *[Refusal].
func (d Dialer) Dial(ctx context.Context, address string) (*client.Conn, error) {
	d.Timeout = cmp.Or(d.Timeout, 10*time.Second)
	conn, err := d.throughGate(ctx, address)
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		refusal.isOver = func(ctx context.Context) bool {
			_, s, err := d.current(ctx, address)
			return err != nil || !logins.holds(s, refusal.NextAttempt)
		}
	}
	return conn, err
}

func (d Dialer) throughGate(ctx context.Context, address string) (*client.Conn, error) {
	d, s, err := d.current(ctx, address)
	if err != nil {
		return nil, err
	}
	probe := func(timeout time.Duration) error { return d.probe(context.WithoutCancel(ctx), address, timeout) }
	if err := logins.pass(ctx, s, d.Timeout, probe); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()
	release, err := logins.takeSlot(ctx, s)
	if err != nil {
		return nil, fmt.Errorf("earlier logins have not been answered: %w", err)
	}
	defer release()
	if err := logins.pass(ctx, s, d.Timeout, probe); err != nil { // one of those may have been refused
		return nil, err
	}
	return accounts.login(ctx, account{address, d.User}, d, func(ctx context.Context, afterGreeting time.Duration) (*client.Conn, error) {
		conn, err := d.login(ctx, address, afterGreeting)
		return conn, logins.record(s, err)
	})
}

// current returns d with its password of this moment, unless that is generated, and the scope of its login.
func (d Dialer) current(ctx context.Context, address string) (_ Dialer, _ scope, err error) {
	if d.PasswordFunc != nil && !d.Origin.Generated {
		ctx, cancel := context.WithTimeout(ctx, d.Timeout)
		defer cancel()
		d.Password, err = d.PasswordFunc(ctx, address)
		d.PasswordFunc = nil
	}
	digest := d.Origin.DigestTLS(d.TLS, d.CAFile)
	if d.TLS == nil && !d.DisableTLS {
		digest = "optional"
	}
	return d, scope{address, digest, true, d.User, d.Password}, err
}

// probe logs in and out. timeout limits the wait for the server's verdict.
func (d Dialer) probe(ctx context.Context, address string, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()
	conn, err := d.login(ctx, address, timeout)
	logOut(conn)
	return err
}

// login is limited by ctx. Once the server has sent its greeting, a positive afterGreeting replaces that limit.
func (d Dialer) login(ctx context.Context, address string, afterGreeting time.Duration) (*client.Conn, error) {
	conn, err := d.dial(ctx, address, afterGreeting)
	if failed := mayFallBack(err); failed != nil && !IsTLSError(failed.error) {
		conn, err = d.dial(ctx, address, afterGreeting) // one lost connection must not end encryption
	}
	if failed := mayFallBack(err); failed != nil {
		brokenTLS.Store(failed.server, nil)
		conn, err = d.dial(ctx, address, afterGreeting)
		if result := outcomeOf(err); result == notTried || result == unanswered {
			brokenTLS.Delete(failed.server) // the server may have been shutting down
		}
	}
	return conn, err
}

func (d Dialer) dial(ctx context.Context, address string, afterGreeting time.Duration) (*client.Conn, error) {
	var err error
	d.TLS, err = credential.ForAddress(d.TLS, d.CAFile, address)
	if err == nil && d.PasswordFunc != nil {
		d.Password, err = d.PasswordFunc(ctx, address)
	}
	if err != nil {
		return nil, err
	}
	network := "tcp"
	if strings.HasPrefix(address, "/") {
		network = "unix"
	}
	socket, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = socket.SetDeadline(time.Unix(1, 0)) })
	var conn *client.Conn
	g, err := readGreeting(socket)
	if err == nil {
		if afterGreeting > 0 && stop() {
			stop = func() bool { return true }
			_ = socket.SetDeadline(time.Now().Add(afterGreeting))
		}
		conn, err = d.answer(ctx, address, socket, g)
	}
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		_ = socket.Close()
		if g.version != "" {
			err = failedLogin{err}
		}
		return nil, err
	}
	return conn, nil
}

// answer logs in on a socket whose greeting has been read. d.TLS is ready for this address.
func (d Dialer) answer(ctx context.Context, address string, socket net.Conn, g greeting) (*client.Conn, error) {
	raw := &loginConn{Conn: rawsock.Wrap(socket), unread: g.packet}
	conf := d.TLS
	if conf == nil {
		conf, raw.encryption = d.chooseTLS(address, socket.RemoteAddr(), g)
	}
	network := socket.LocalAddr().Network()
	conn, err := client.ConnectWithDialer(ctx, network, address, d.User, d.Password, "", func(context.Context, string, string) (net.Conn, error) {
		return rawsock.NewInbox(raw, socket.(syscall.Conn))
	}, func(c *client.Conn) error {
		c.SetTLSConfig(conf)
		if d.allowsClearPassword(socket.RemoteAddr()) {
			c.AllowCleartextPasswords()
		}
		c.SetAttributes(map[string]string{"program_name": "binlogmq"})
		return nil
	})
	switch {
	case err == nil:
		if secure, ok := conn.Conn.Conn.(*tls.Conn); ok {
			raw.encryption = describeTLS(conf, secure)
		}
		return conn, nil
	case errors.Is(err, mysql.ErrClearPasswordNotSecure):
		err = ErrClearPassword
	case conf != nil && failedHandshake(err, g):
		err = &handshakeError{error: err, server: serverKey{address, g.version}, optional: d.TLS == nil, old: g.isOld()}
	case ServerCode(err) == mysql.ER_PLUGIN_IS_NOT_LOADED:
		err = unknownAccount{err}
	case ServerCode(err) == 0 && strings.Contains(err.Error(), "auth plugin"):
		err = fmt.Errorf("%w: %w", ErrPlugin, err)
	}
	if raw.encryption == afterFailedHandshake { // the account or the server may require TLS
		err = fmt.Errorf("%w (%s)", err, raw.encryption.Summary)
	}
	return nil, err
}

// ErrPlugin is the error of a login whose authentication plugin go-mysql does not have.
var ErrPlugin = errors.New("the account's authentication plugin is not supported")

// unknownAccount is error 1524 at login. MySQL hides that an account is unknown by
// assigning it an arbitrary plugin, which may be disabled. So [ServerCode] reports
// the error as "access denied", like any other wrong user name.
type unknownAccount struct{ err error }

func (e unknownAccount) Error() string {
	return "the account does not exist, or uses a disabled authentication plugin: " + e.err.Error()
}

func (e unknownAccount) Unwrap() error {
	return &mysql.MyError{Code: mysql.ER_ACCESS_DENIED_ERROR, Message: e.Error()}
}

// ServerCode returns the server's error number, or 0 for any other error.
func ServerCode(err error) uint16 {
	if e, ok := errors.AsType[*mysql.MyError](err); ok {
		return e.Code
	}
	return 0
}
