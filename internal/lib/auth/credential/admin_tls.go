package credential

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
)

// AdminCAVariable names the file with the authorities of admin servers' certificates.
const AdminCAVariable = "BINLOGMQ_ADMIN_CA"

// AdminTLS configures a client of the admin server at host. It trusts the authorities in
// caFile, or else the system's. It also trusts the certificate in certFile under any name,
// because a certificate rarely names a listen address or a pod's address.
func AdminTLS(host, caFile, certFile string) (*tls.Config, error) {
	var roots *x509.CertPool
	if caFile != "" {
		var err error
		roots, err = ReadCA(caFile)
		if err != nil {
			return nil, err
		}
	}
	verify := func(s tls.ConnectionState) error {
		leaf := s.PeerCertificates[0]
		if certFile != "" && holdsCertificate(certFile, leaf) {
			return nil
		}
		chain := x509.NewCertPool()
		for _, c := range s.PeerCertificates[1:] {
			chain.AddCert(c)
		}
		if _, err := leaf.Verify(x509.VerifyOptions{DNSName: host, Roots: roots, Intermediates: chain}); err != nil {
			return fmt.Errorf("%w (see --admin-ca and %s)", err, AdminCAVariable)
		}
		return nil
	}
	// VerifyConnection replaces the built-in verification.
	return &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true, VerifyConnection: verify}, nil
}

func holdsCertificate(file string, leaf *x509.Certificate) bool {
	own, err := ReadCA(file)
	if err != nil {
		return false // the file may exist only on the server
	}
	// A chain of one means that the file holds this very certificate.
	chains, err := leaf.Verify(x509.VerifyOptions{Roots: own})
	return err == nil && len(chains[0]) == 1
}
