package mysql

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"

	"github.com/go-mysql-org/go-mysql/mysql"
)

// switchingConn makes the client answer a greeting that offers sha256_password with another plugin,
// so that the server asks for a switch. go-mysql's direct answer is malformed if the connection has
// TLS, or the password is empty.
type switchingConn struct {
	net.Conn
	reader io.Reader // nil before the greeting
}

func (c *switchingConn) Read(p []byte) (int, error) {
	if c.reader == nil {
		greeting, err := c.readGreeting()
		if err != nil {
			return 0, err
		}
		c.reader = io.MultiReader(bytes.NewReader(greeting), c.Conn)
	}
	return c.reader.Read(p)
}

func (c *switchingConn) readGreeting() ([]byte, error) {
	header := make([]byte, 4) // three bytes of length, and the sequence number 0
	if _, err := io.ReadFull(c.Conn, header); err != nil {
		return nil, err
	}
	payload := make([]byte, mysql.FixedLengthInt(header[:3]))
	if _, err := io.ReadFull(c.Conn, payload); err != nil {
		return nil, err
	}
	payload = bytes.Replace(payload, []byte(mysql.AUTH_SHA256_PASSWORD), []byte(mysql.AUTH_CACHING_SHA2_PASSWORD), 1)
	binary.LittleEndian.PutUint32(header, uint32(len(payload)))
	return append(header, payload...), nil
}

// answeringConn reports when the client answers the greeting, which is its first write.
type answeringConn struct {
	net.Conn
	onAnswer func() // nil after the call
}

func (c *answeringConn) Write(p []byte) (int, error) {
	if c.onAnswer != nil {
		c.onAnswer()
		c.onAnswer = nil
	}
	return c.Conn.Write(p)
}
