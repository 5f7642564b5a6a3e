package mysql

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/packet"

	"github.com/binlogmq/binlogmq/test/testenv"
)

// greetingOf returns the payload of a greeting that offers TLS.
func greetingOf(version string) []byte {
	payload := []byte("\x0a" + version + "\x00\x01\x00\x00\x0012345678\x00")
	payload = binary.LittleEndian.AppendUint16(payload, uint16(mysql.CLIENT_PROTOCOL_41|mysql.CLIENT_SSL|mysql.CLIENT_SECURE_CONNECTION))
	return append(payload, make([]byte, 29)...) // other flags, and the rest of the challenge
}

func TestWhichServersAreOld(t *testing.T) {
	for version, old := range map[string]bool{
		"5.6.24": true, "5.7.44-log": true, "5.5.68-MariaDB": true, "5.5.5-10.2.11-MariaDB-log": true, "5.5.5-10.3.39-MariaDB": true,
		"8.0.11": false, "9.7.0": false, "10.1.0": false, "5.5.5-10.4.6-MariaDB": false, "5.5.5-10.11.6-MariaDB": false,
		"11.4.5-MariaDB": false, "5.5.5-10.6.9": false, "proxy": false,
	} {
		if g := parseGreeting(greetingOf(version)); g.isOld() != old || !g.offersTLS {
			t.Errorf("%s: old %t, TLS %t", version, g.isOld(), g.offersTLS)
		}
	}
}

func FuzzGreeting(f *testing.F) {
	f.Add(greetingOf("8.4.2"))
	f.Add([]byte("\xff\x10\x04Too many connections"))
	f.Fuzz(func(t *testing.T, payload []byte) {
		if g := parseGreeting(payload); int(mysql.FixedLengthInt(g.packet[:3])) != len(g.packet)-4 {
			t.Errorf("the packet is %q", g.packet)
		}
	})
}

// standIn accepts each login. It hangs up at its first handshakes.
type standIn struct {
	version    string
	withoutTLS bool
	usesPAM    bool // it asks for the password in clear text
	hangUps    int64
	edit       func(certificate []byte) // may be nil
	handshakes atomic.Int64
	passwords  atomic.Int64
}

func (s *standIn) listen(t *testing.T, network, address string) string {
	files := testenv.NewCertificates(t)
	pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	if err != nil {
		t.Fatal(err)
	}
	if s.edit != nil {
		s.edit(pair.Certificate[0])
	}
	listener, err := net.Listen(network, address)
	if err != nil {
		t.Fatal(err)
	}
	var server sync.WaitGroup
	server.Go(func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			s.serve(conn, &tls.Config{Certificates: []tls.Certificate{pair}})
			conn.Close()
		}
	})
	t.Cleanup(func() {
		listener.Close()
		server.Wait()
		EndPauses() // a later test may get this port
	})
	return listener.Addr().String()
}

func (s *standIn) serve(raw net.Conn, conf *tls.Config) {
	c := packet.NewTLSConn(raw) // unbuffered
	send := func(payload []byte) { _ = c.WritePacket(slices.Concat(make([]byte, 4), payload)) }
	greeting := greetingOf(s.version)
	if s.withoutTLS {
		flags := greeting[len(greeting)-31:]
		binary.LittleEndian.PutUint16(flags, binary.LittleEndian.Uint16(flags)&^uint16(mysql.CLIENT_SSL))
	}
	send(greeting)
	const sslRequestBytes = 32
	if answer, _ := c.ReadPacket(); len(answer) == sslRequestBytes {
		if s.handshakes.Add(1) <= s.hangUps {
			return
		}
		c = packet.NewTLSConn(tls.Server(raw, conf))
		c.Sequence = 2
		_, _ = c.ReadPacket()
	}
	if s.usesPAM {
		send([]byte("\xfe" + mysql.AUTH_CLEAR_PASSWORD + "\x00"))
		if _, err := c.ReadPacket(); err != nil {
			return
		}
		s.passwords.Add(1)
	}
	send([]byte{mysql.OK_HEADER, 0, 0, 0, 0, 0, 0})
}

func TestFallingBackToClearText(t *testing.T) {
	const encrypted, failure = "encrypted with TLS 1.3, but the server is not verified", ""
	for name, c := range map[string]struct {
		server     *standIn
		tls        *tls.Config
		want       string
		handshakes int64 // of all logins
	}{
		"old server":          {&standIn{version: "5.7.20", hangUps: 9}, nil, afterFailedHandshake.Summary, 2},
		"one lost connection": {&standIn{version: "5.7.20", hangUps: 1}, nil, encrypted, 4},
		"new server":          {&standIn{version: "8.0.33", hangUps: 9}, nil, failure, 3},
		"configured":          {&standIn{version: "5.7.20", hangUps: 9}, &tls.Config{InsecureSkipVerify: true}, failure, 1},
	} {
		t.Run(name, func(t *testing.T) {
			address := c.server.listen(t, "tcp", "127.0.0.1:0")
			logins := 3
			if c.tls != nil {
				logins = 1 // it starts a pause
			}
			for range logins {
				got := failure
				conn, err := Dialer{User: "u", TLS: c.tls}.Dial(t.Context(), address)
				if err == nil {
					got = EncryptionOf(conn).Summary
					Disconnect(conn)
				}
				if got != c.want {
					t.Fatalf("%q, %v", got, err)
				}
			}
			if got := c.server.handshakes.Load(); got != c.handshakes {
				t.Errorf("%d handshakes", got)
			}
		})
	}
}

func TestClearPasswordNeedsTLSOrALocalServer(t *testing.T) {
	for _, c := range []struct {
		network, address string
		proxy, disable   bool // a proxy offers no TLS
		want             error
	}{
		{"tcp", "127.0.0.1:0", false, false, nil},
		{"tcp", "127.0.0.1:0", true, false, ErrClearPassword},
		{"tcp", "127.0.0.1:0", true, true, nil},
		{"unix", filepath.Join(t.TempDir(), "s"), true, false, nil},
		{"unix", filepath.Join(t.TempDir(), "s"), false, true, nil},
	} {
		server := &standIn{version: "8.4.2", withoutTLS: c.proxy, usesPAM: true}
		conn, err := Dialer{User: "u", Password: "p", DisableTLS: c.disable}.Dial(t.Context(), server.listen(t, c.network, c.address))
		if sent := server.passwords.Load() > 0; !errors.Is(err, c.want) || sent != (c.want == nil) {
			t.Errorf("%+v: sent %t, %v", c, sent, err)
		}
		if err == nil {
			Disconnect(conn)
		}
	}
}
