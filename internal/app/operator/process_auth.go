package operator

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/auth/credential"
)

// adminToken returns the token for the running process, or "".
func (o *Operator) adminToken(ctx context.Context) (string, error) {
	if token := strings.TrimSpace(os.Getenv("BINLOGMQ_ADMIN_TOKEN")); token != "" {
		return token, nil
	}
	if err := o.Config.RequireSecrets("admin"); err != nil {
		return "", err
	}
	a := &o.Config.Admin
	token, err := credential.From("admin.token_file", a.Token.Reveal(), a.TokenFile)(ctx)
	return strings.TrimSpace(token), err
}

// adminTLS trusts the system's authorities, or those of AdminCA. It also trusts
// the configured certificate under any name, because a local command connects to
// a listen address that the certificate rarely names.
func (o *Operator) adminTLS(host string) (*tls.Config, error) {
	var roots *x509.CertPool
	if file := cmp.Or(o.AdminCA, os.Getenv("BINLOGMQ_ADMIN_CA")); file != "" {
		var err error
		if roots, err = credential.ReadCA(file); err != nil {
			return nil, err
		}
	}
	verify := func(s tls.ConnectionState) error {
		leaf, chain := s.PeerCertificates[0], x509.NewCertPool()
		if o.isAdminCertificate(leaf) {
			return nil
		}
		for _, c := range s.PeerCertificates[1:] {
			chain.AddCert(c)
		}
		if _, err := leaf.Verify(x509.VerifyOptions{DNSName: host, Roots: roots, Intermediates: chain}); err != nil {
			return fmt.Errorf("%w (see --admin-ca)", err)
		}
		return nil
	}
	// VerifyConnection replaces the built-in verification.
	return &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true, VerifyConnection: verify}, nil
}

func (o *Operator) isAdminCertificate(leaf *x509.Certificate) bool {
	if o.Config.Admin.TLS == nil {
		return false
	}
	own, err := credential.ReadCA(o.Config.Admin.TLS.Cert)
	if err != nil {
		return false // the file may exist only on the server
	}
	// A chain of one means that the file holds this very certificate.
	chains, err := leaf.Verify(x509.VerifyOptions{Roots: own})
	return err == nil && len(chains[0]) == 1
}
