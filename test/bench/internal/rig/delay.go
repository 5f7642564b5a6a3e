//go:build bench

package rig

import (
	"net"
	"sync"
	"testing"
	"time"
)

const roundTrip = 10 * time.Millisecond

// Delay starts a proxy to target that adds 10 ms to each round trip, and returns
// its address. Up to 64 reads are in flight per direction, much as in a TCP window.
func Delay(t *testing.T, target string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	Check(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			far, err := net.Dial("tcp", target)
			if err != nil {
				near.Close()
				continue
			}
			go forward(near, far)
			go forward(far, near)
		}
	}()
	return l.Addr().String()
}

// packet is the result of one read.
type packet struct {
	buf  [256 << 10]byte
	size int
	due  time.Time
}

// The proxy shares the cores with what is measured, so it must be cheap.
var packets = sync.Pool{New: func() any { return new(packet) }}

func forward(from, to net.Conn) {
	queue := make(chan *packet, 64)
	defer close(queue)
	go func() {
		defer to.Close()
		for p := range queue {
			time.Sleep(time.Until(p.due))
			if _, err := to.Write(p.buf[:p.size]); err != nil {
				from.Close()
			}
			packets.Put(p)
		}
	}()
	for {
		p := packets.Get().(*packet)
		n, err := from.Read(p.buf[:])
		if err != nil {
			return
		}
		p.size, p.due = n, time.Now().Add(roundTrip/2)
		queue <- p
	}
}
