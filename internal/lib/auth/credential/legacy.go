package credential

import (
	"crypto/tls"
	"strings"
)

// AllowLegacy makes c also offer TLS 1.0 and 1.1, and AES with RSA key exchange. It returns c.
func AllowLegacy(c *tls.Config) *tls.Config {
	c.MinVersion = tls.VersionTLS10
	c.CipherSuites = []uint16{
		tls.TLS_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_RSA_WITH_AES_256_GCM_SHA384,
		tls.TLS_RSA_WITH_AES_128_CBC_SHA, tls.TLS_RSA_WITH_AES_256_CBC_SHA,
	}
	for _, suite := range tls.CipherSuites() { // Go prefers these, whatever the order
		c.CipherSuites = append(c.CipherSuites, suite.ID)
	}
	return c
}

// CertificateFix is the advice for [RefusesCertificate].
const CertificateFix = "give the server a new certificate, with a positive serial number and a plain RSA or P-256 key, not RSA-PSS or Brainpool"

// RefusesCertificate reports whether the text of an error says that Go cannot read the
// server's certificate. OpenSSL accepts more, so other clients may well connect.
func RefusesCertificate(text string) bool {
	return strings.Contains(text, "tls: failed to parse certificate") || strings.Contains(text, "unsupported type of public key")
}

// NegotiationFix returns advice if the text of an error says that client and server have no protocol,
// cipher or kind of certificate in common, and else otherwise. key is the path of the tls section.
func NegotiationFix(text, key, otherwise string) string {
	switch {
	case RefusesCertificate(text):
		return CertificateFix
	case strings.Contains(text, "tls: protocol version not supported"), strings.Contains(text, "tls: server selected unsupported protocol version"):
		return "enable the protocol TLS 1.2 on the server, or allow TLS 1.0 and 1.1 with " + key + ".allow_legacy: true"
	case strings.Contains(text, "tls: handshake failure"), strings.Contains(text, "tls: insufficient security"):
		// Before TLS 1.3, the first alert can also mean that the client has shown no certificate.
		return "enable an ECDHE cipher on the server, or allow RSA key exchange with " + key + ".allow_legacy: true; " +
			"its certificate needs a plain RSA or P-256 key; if it wants a client certificate, set cert and key"
	}
	return otherwise
}
