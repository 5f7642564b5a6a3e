package event

import (
	"strconv"
	"strings"
)

// FileNumber returns the number that a binlog file's name ends with.
func FileNumber(name string) uint64 {
	n, _ := strconv.ParseUint(name[strings.LastIndexByte(name, '.')+1:], 10, 64)
	return n
}

// AppendID appends the transaction's name in transaction metadata: its GTID, or
// else its position.
func (t *Txn) AppendID(dst []byte) []byte {
	if !t.GTID.IsZero() {
		return t.GTID.Append(dst)
	}
	dst = append(append(dst, "file="...), t.File...)
	return strconv.AppendUint(append(dst, ",pos="...), t.Start, 10)
}

// Reached reports whether p is at or after end. It returns false if the
// positions cannot be compared.
func (p *Position) Reached(end *Position) bool {
	if !end.GTIDs.IsEmpty() && p.GTIDs.ContainsSet(end.GTIDs) {
		return true
	}
	if p.File == "" || end.File == "" || p.ServerUUID != end.ServerUUID {
		return false
	}
	at, until := FileNumber(p.File), FileNumber(end.File)
	return at > until || at == until && p.Offset >= end.Offset
}
