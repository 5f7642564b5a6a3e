package binlog

import (
	"unsafe"

	"github.com/binlogmq/binlogmq/event"
)

// Events outlive the reader's buffer and may be kept for long, so their bytes
// are copied into memory that the garbage collector manages. To save allocations small ones
// share blocks; a block is small enough that a forgotten event pins little.
const (
	blockSize  = 64 << 10
	blockShare = 16 << 10 // larger pieces get memory of their own
	eventChunk = 32
)

const (
	sizeofEvent = int(unsafe.Sizeof(event.Event{}))
	sizeofTxn   = int(unsafe.Sizeof(event.Txn{}))
)

type alloc struct {
	block  []byte
	events []event.Event
	txns   []event.Txn

	usedEvents, usedTxns int
}

// reuse takes back the events and transactions of the current chunks.
func (a *alloc) reuse() {
	clear(a.events[:a.usedEvents])
	clear(a.txns[:a.usedTxns])
	a.usedEvents, a.usedTxns = 0, 0
}

// copy returns a private copy of b.
func (a *alloc) copy(b []byte) []byte {
	n := len(b)
	if n > blockShare {
		return append(make([]byte, 0, n), b...)
	}
	if n > cap(a.block)-len(a.block) {
		a.block = make([]byte, 0, blockSize)
	}
	at := len(a.block)
	a.block = append(a.block, b...)
	return a.block[at : at+n : at+n]
}

// event returns a zero event for raw data of the given size. Large events are
// allocated separately, so that a small neighbor cannot pin their data.
func (a *alloc) event(size int) *event.Event {
	if size > blockShare {
		return new(event.Event)
	}
	if a.usedEvents == len(a.events) {
		a.events, a.usedEvents = make([]event.Event, eventChunk), 0
	}
	a.usedEvents++
	return &a.events[a.usedEvents-1]
}

func (a *alloc) txn() *event.Txn {
	if a.usedTxns == len(a.txns) {
		a.txns, a.usedTxns = make([]event.Txn, eventChunk), 0
	}
	a.usedTxns++
	return &a.txns[a.usedTxns-1]
}
