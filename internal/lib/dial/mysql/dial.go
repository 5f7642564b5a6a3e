// Package mysql logs in to a MySQL or MariaDB server with the credentials
// and certificates that are current at that moment.
package mysql

import (
	"context"
	"crypto/tls"
	"errors"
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
	TLS          *tls.Config
	CAFile       string
}

// Dial connects to host:port or the path of a Unix socket. ctx limits the login.
func (d Dialer) Dial(ctx context.Context, address string) (*client.Conn, error) {
	conn, err := d.dial(ctx, address, rawsock.Wrap)
	if ServerCode(err) == mysql.ER_HANDSHAKE_ERROR {
		return d.dial(ctx, address, func(c net.Conn) net.Conn { return &switchingConn{Conn: rawsock.Wrap(c)} })
	}
	return conn, err
}

func (d Dialer) dial(ctx context.Context, address string, wrap func(net.Conn) net.Conn) (*client.Conn, error) {
	conf, err := credential.ForAddress(d.TLS, d.CAFile, address)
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
	raw, err := rawsock.NewInbox(wrap(socket), socket.(syscall.Conn))
	if err != nil {
		return nil, errors.Join(err, socket.Close())
	}
	stop := context.AfterFunc(ctx, func() { _ = raw.SetDeadline(time.Unix(1, 0)) })
	conn, err := client.ConnectWithDialer(ctx, network, address, d.User, d.Password, "", func(context.Context, string, string) (net.Conn, error) {
		return raw, nil
	}, func(c *client.Conn) error {
		c.SetTLSConfig(conf)
		c.SetAttributes(map[string]string{"program_name": "binlogmq"})
		return nil
	})
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		_ = raw.Close()
		if ServerCode(err) == mysql.ER_PLUGIN_IS_NOT_LOADED {
			err = unknownAccount{err}
		}
		return nil, err
	}
	return conn, nil
}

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
