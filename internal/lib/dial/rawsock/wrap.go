//go:build linux && !race

package rawsock

import "net"

// Wrap returns a connection that behaves like c.
func Wrap(c net.Conn) net.Conn { return newConn(c) }
