package event

import (
	"strconv"
	"strings"
)

// FileNumber returns the number that a binlog file's name ends with.
func FileNumber(name string) uint64 {
	// Codecs call this for each row, and servers write six digits for the first million files.
	if at := len(name) - 7; at >= 0 && name[at] == '.' {
		n, digits := uint64(0), name[at+1:]
		for i := 0; digits[i]-'0' <= 9; i++ {
			if n = n*10 + uint64(digits[i]-'0'); i == 5 {
				return n
			}
		}
	}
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
