//go:build !linux || race

package rawsock

import "net"

// Wrap returns c. Other systems have no stable raw system calls, and the race
// detector needs to see I/O to know what it orders.
func Wrap(c net.Conn) net.Conn { return c }
