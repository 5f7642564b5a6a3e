package mysql

import (
	"bytes"
	"crypto/x509"
	"errors"
	"net"
	"strings"
	"testing"
)

func TestClearPasswordNeverLeavesTheHost(t *testing.T) {
	for ip, want := range map[string]bool{"127.0.0.1": true, "::1": true, "192.0.2.1": false, "2001:db8::1": false} {
		remote := &net.TCPAddr{IP: net.ParseIP(ip), Port: 3306}
		if got := (Dialer{DisableTLS: true}).allowsClearPassword(remote); got != want {
			t.Errorf("%s with tls: false: %t", ip, got)
		}
		if (Dialer{}).allowsClearPassword(remote) {
			t.Errorf("%s gets the password by default", ip)
		}
	}
	if fix := TLSFix(ErrClearPassword, "source.tls"); !strings.Contains(fix, "Unix socket") || !strings.Contains(fix, "loopback") {
		t.Error(fix)
	}
}

func TestRefusedCertificateIsNamed(t *testing.T) {
	negateSerial := func(der []byte) {
		// The serial number follows the version, as an INTEGER with one byte of length.
		version := []byte{0xa0, 3, 2, 1, 2}
		der[bytes.Index(der, version)+len(version)+2] = 0x80
		if _, err := x509.ParseCertificate(der); err == nil {
			t.Fatal("Go accepts the certificate")
		}
	}
	server := &standIn{version: "8.4.2", edit: negateSerial}
	_, err := Dialer{User: "u"}.Dial(t.Context(), server.listen(t, "tcp", "127.0.0.1:0"))
	if fix := TLSFix(err, "source.tls"); !strings.Contains(fix, "positive serial number") || strings.Contains(fix, "cipher") {
		t.Errorf("%v; fix: %s", err, fix)
	}

	// A server with an RSA-PSS or Brainpool key sends no certificate, because it has no signature in common with Go.
	alert := errors.New("writeAuthHandshake: remote error: tls: handshake failure")
	for _, optional := range []bool{false, true} {
		if fix := TLSFix(&handshakeError{error: alert, optional: optional}, "source.tls"); !strings.Contains(fix, "plain RSA or P-256 key") {
			t.Errorf("optional %t: %s", optional, fix)
		}
	}
}
