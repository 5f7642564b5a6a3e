//go:build !linux

package rawsock

import "syscall"

// receiveQueue is the kernel's side of an Inbox.
type receiveQueue struct{ raw syscall.RawConn }

func (q *receiveQueue) await() {
	_ = q.raw.Read(func(uintptr) bool { return false })
}

func (q *receiveQueue) prepareRead() error { return nil }
