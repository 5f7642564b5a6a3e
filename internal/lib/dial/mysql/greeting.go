package mysql

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net"
	"regexp"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/packet"
)

// greeting is the server's first packet. go-mysql must know whether to use TLS before
// it reads that, so we read it first.
type greeting struct {
	packet    []byte // with its header
	version   string
	offersTLS bool
}

// readGreeting leaves it to go-mysql to report a refusal or a malformed greeting.
func readGreeting(c net.Conn) (greeting, error) {
	payload, err := packet.NewTLSConn(c).ReadPacket() // that variant has no buffer
	if err != nil {
		return greeting{}, fmt.Errorf("reading the server's greeting: %w", err)
	}
	return parseGreeting(payload), nil
}

func parseGreeting(payload []byte) (g greeting) {
	const flagsAt = 4 + 8 + 1 // after the session ID, a part of the challenge and a filler
	fields, accepted := bytes.CutPrefix(payload, []byte{mysql.ClassicProtocolVersion})
	version, fields, _ := bytes.Cut(fields, []byte{0})
	if accepted && len(fields) >= flagsAt+2 {
		g.version = string(version)
		g.offersTLS = uint32(binary.LittleEndian.Uint16(fields[flagsAt:]))&mysql.CLIENT_SSL != 0
	}
	// go-mysql's direct answer to sha256_password is malformed if the connection has TLS, or the
	// password is empty. If it answers with another plugin, the server asks for a switch, which works.
	payload = bytes.Replace(payload, []byte(mysql.AUTH_SHA256_PASSWORD), []byte(mysql.AUTH_CACHING_SHA2_PASSWORD), 1)
	g.packet = binary.LittleEndian.AppendUint32(nil, uint32(len(payload))) // three bytes of length, and the sequence number 0
	g.packet = append(g.packet, payload...)
	return g
}

var oldMariaDB = regexp.MustCompile(`^(5\.|10\.[0-3]\.)`)

// isOld reports whether the server is older than MySQL 8.0. So is MariaDB before 10.4, which shared
// the TLS library yaSSL with it. MariaDB 10 puts "5.5.5-" in front of its version.
func (g greeting) isOld() bool {
	version := strings.TrimPrefix(g.version, "5.5.5-")
	if strings.Contains(version, "MariaDB") {
		return oldMariaDB.MatchString(version)
	}
	return strings.HasPrefix(version, "5.")
}

// loginConn is the socket as go-mysql sees it, below any TLS.
type loginConn struct {
	net.Conn
	unread     []byte // of the greeting
	encryption Encryption
}

func (c *loginConn) Read(p []byte) (int, error) {
	if len(c.unread) == 0 {
		return c.Conn.Read(p)
	}
	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}
