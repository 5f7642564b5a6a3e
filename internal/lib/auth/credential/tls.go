package credential

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"net/http"
	"sync"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/userfile"
)

// maxPEMBytes is about twenty times the size of a system's CA bundle.
const maxPEMBytes = 4 << 20

// ReadCA loads the certificate authorities in a PEM file.
func ReadCA(path string) (*x509.CertPool, error) {
	pem, err := userfile.Read(path, maxPEMBytes)
	if err != nil {
		return nil, fileError("tls.ca", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return nil, errcode.ConfigTLSFile.Errorf("tls.ca: %s contains no PEM certificate", path)
	}
	return pool, nil
}

// fileError gives every unusable file the same code, which a running process retries.
func fileError(key string, err error) error {
	if m := errcode.Describe(err); m.Code != "" {
		return errcode.ConfigTLSFile.New(key + ": " + m.Problem).WithFix(m.Fix)
	}
	return errcode.ConfigTLSFile.Errorf("%s: %w", key, err)
}

// ForAddress returns a copy of base for one connection to address. If caFile is
// set, the copy trusts that file's current content. A nil base returns nil.
func ForAddress(base *tls.Config, caFile, address string) (*tls.Config, error) {
	if base == nil {
		return nil, nil
	}
	c := base.Clone()
	var err error
	if c.ServerName == "" {
		if c.ServerName, _, err = net.SplitHostPort(address); err != nil {
			c.ServerName = "localhost" // a Unix socket
		}
	}
	if caFile != "" {
		if c.RootCAs, err = ReadCA(caFile); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// Transport returns an HTTP transport that rereads caFile, if set, for each
// direct connection. A nil base trusts the system's authorities.
func Transport(base *tls.Config, caFile string) *http.Transport {
	base = cmp.Or(base, &tls.Config{MinVersion: tls.VersionTLS12})
	t := &http.Transport{Proxy: http.ProxyFromEnvironment}
	if standard, ok := http.DefaultTransport.(*http.Transport); ok { // an embedding program may have wrapped it
		t = standard.Clone()
	}
	t.TLSClientConfig = base.Clone()
	if caFile != "" {
		t.DialTLSContext = func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := ForAddress(base, caFile, address)
			if err != nil {
				return nil, err
			}
			d := tls.Dialer{NetDialer: &net.Dialer{Timeout: t.TLSHandshakeTimeout}, Config: c}
			return d.DialContext(ctx, network, address)
		}
	}
	return t
}

// VerifyChain returns a tls.Config.VerifyConnection that accepts a certificate
// for any name if an authority in caFile has signed it.
func VerifyChain(caFile string) func(tls.ConnectionState) error {
	return func(s tls.ConnectionState) error {
		roots, err := ReadCA(caFile)
		if err != nil {
			return err
		}
		o := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
		for _, c := range s.PeerCertificates[1:] { // never empty on a client
			o.Intermediates.AddCert(c)
		}
		if _, err := s.PeerCertificates[0].Verify(o); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: s.PeerCertificates, Err: err}
		}
		return nil
	}
}

// KeyPair is a certificate and its private key in two files. It is safe for
// concurrent use.
type KeyPair struct {
	certFile, keyFile string

	mu      sync.Mutex
	last    *tls.Certificate
	failing bool
}

// LoadKeyPair fails unless the files are usable now.
func LoadKeyPair(certFile, keyFile string) (*KeyPair, error) {
	c, err := readKeyPair(certFile, keyFile)
	if err != nil {
		return nil, fileError("tls.cert, tls.key", err)
	}
	return &KeyPair{certFile: certFile, keyFile: keyFile, last: &c}, nil
}

func readKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := userfile.Read(certFile, maxPEMBytes)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := userfile.Read(keyFile, maxPEMBytes)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// Current rereads the files. Two files cannot be replaced atomically, so it
// returns the last valid pair while they are unusable.
func (p *KeyPair) Current() *tls.Certificate {
	c, err := readKeyPair(p.certFile, p.keyFile)
	p.mu.Lock()
	defer p.mu.Unlock()
	if err == nil {
		p.last = &c
	} else if !p.failing {
		slog.Warn("cannot reload certificate; using the previous one", "cert", p.certFile, "error", err, "hint", "replace both tls.cert and tls.key")
	}
	p.failing = err != nil
	return p.last
}
