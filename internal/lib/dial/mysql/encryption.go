package mysql

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"strings"
	"sync"

	"github.com/go-mysql-org/go-mysql/client"

	"github.com/binlogmq/binlogmq/internal/lib/auth/credential"
	"github.com/binlogmq/binlogmq/internal/lib/dial/rawsock"
)

// Encryption says how a connection is protected.
type Encryption struct {
	Summary string
	Fix     string // set if the connection is in clear text, and that may be unintended
}

// EncryptionOf describes a connection from [Dialer.Dial].
func EncryptionOf(conn *client.Conn) Encryption {
	return rawsock.InboxOf(conn.Conn.Conn).Conn.(*loginConn).encryption
}

// Disconnect closes the socket of a connection from [Dialer.Dial]. Closing its TLS would write to
// the server, which can block. Any goroutine may call it.
func Disconnect(conn *client.Conn) { _ = rawsock.InboxOf(conn.Conn.Conn).Close() }

// optionalTLS is the default. Even old protocols with an unverified server are better than clear text.
var optionalTLS = credential.AllowLegacy(&tls.Config{InsecureSkipVerify: true})

// brokenTLS is the set of the old servers whose handshake has failed. An upgrade changes the key.
var brokenTLS sync.Map

type serverKey struct{ address, version string }

const clearTextFix = "enable TLS 1.2 with an ECDHE cipher on the server, or accept clear text with tls: false"

var afterFailedHandshake = Encryption{"not encrypted, because the TLS handshake with this old server failed", clearTextFix}

// chooseTLS returns the TLS for a connection that has none configured, or nil.
func (d Dialer) chooseTLS(address string, remote net.Addr, g greeting) (*tls.Config, Encryption) {
	tcp, isTCP := remote.(*net.TCPAddr)
	_, broken := brokenTLS.Load(serverKey{address, g.version})
	switch {
	case !isTCP:
		return nil, Encryption{Summary: "not encrypted, because it is a Unix socket"}
	case d.DisableTLS:
		return nil, Encryption{Summary: "not encrypted, because TLS is turned off"}
	case !g.offersTLS:
		e := Encryption{Summary: "not encrypted, because the server offers no TLS"}
		if !tcp.IP.IsLoopback() {
			e.Fix = clearTextFix
		}
		return nil, e
	case broken:
		return nil, afterFailedHandshake
	}
	return optionalTLS, Encryption{}
}

// ErrClearPassword is the error of a login that would have revealed its password to the network.
var ErrClearPassword = errors.New("the server asks for the password in clear text, and the connection is not encrypted")

// allowsClearPassword reports whether a TCP connection without TLS may carry the password itself.
// A proxy on this host, such as that of Cloud SQL, offers no TLS and encrypts the rest of the way.
// But a loopback address can also be a plain relay, so the user must have turned TLS off.
func (d Dialer) allowsClearPassword(remote net.Addr) bool {
	tcp, isTCP := remote.(*net.TCPAddr)
	return isTCP && tcp.IP.IsLoopback() && d.DisableTLS
}

func describeTLS(conf *tls.Config, c *tls.Conn) Encryption {
	verdict := ", and the server is verified"
	if conf.InsecureSkipVerify && conf.VerifyConnection == nil {
		verdict = ", but the server is not verified"
	}
	return Encryption{Summary: "encrypted with " + tls.VersionName(c.ConnectionState().Version) + verdict}
}

// handshakeError is a TLS handshake that the server has failed.
type handshakeError struct {
	error
	server   serverKey
	optional bool // TLS was not configured
	old      bool
}

func (e *handshakeError) Unwrap() error { return e.error }

// failedHandshake reports whether the TLS handshake has caused the error of a login. An old
// server may just hang up. For any other, that is an outage, and so is a timeout.
func failedHandshake(err error, g greeting) bool {
	if !strings.HasPrefix(err.Error(), "writeAuthHandshake: ") {
		return false
	}
	hungUp := !errors.Is(err, os.ErrDeadlineExceeded)
	return IsTLSError(err) || (g.isOld() && hungUp)
}

// mayFallBack returns the error of a login if it allows another in clear text, or else nil.
func mayFallBack(err error) *handshakeError {
	if failed, ok := errors.AsType[*handshakeError](err); ok && failed.optional && failed.old {
		return failed
	}
	return nil
}

// IsTLSError reports whether TLS has failed. It also goes by the text, because most of those errors have no type.
func IsTLSError(err error) bool {
	text := err.Error()
	return errors.As(err, new(*handshakeError)) ||
		strings.Contains(text, "tls: ") || strings.Contains(text, "x509: ") || strings.Contains(text, "does not support TLS")
}

// TLSFix returns advice for a login that needs TLS or could not negotiate it, and otherwise "".
// key is the path of the tls section.
func TLSFix(err error, key string) string {
	if ServerCode(err) == InsecureTransport {
		return "enable TLS on the server, and do not set " + key + " to false"
	}
	if errors.Is(err, ErrClearPassword) {
		return "enable TLS on the server, or use a Unix socket; set " + key + " to false only for an encrypting proxy on a loopback address"
	}
	failed, ok := errors.AsType[*handshakeError](err)
	switch {
	case !ok:
		return ""
	case credential.RefusesCertificate(err.Error()):
		return credential.CertificateFix
	case failed.optional: // a server also fails the handshake if Go cannot use the key of its certificate
		return "give the server TLS 1.2, an ECDHE cipher and a certificate with a plain RSA or P-256 key, or set " + key + " to false to connect in clear text"
	case !IsTLSError(failed.error) || strings.Contains(err.Error(), "does not look like a TLS handshake"):
		// The server has hung up, or has sent MySQL's "Bad handshake" in place of a TLS alert.
		return "the server lacks the protocol TLS 1.2 or an ECDHE cipher; enable them there, or set " + key + ".allow_legacy: true"
	}
	return credential.NegotiationFix(err.Error(), key, "")
}
