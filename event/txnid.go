package event

import (
	"errors"
	"fmt"
)

// TxnID identifies a transaction or a snapshot chunk. It is stored.
type TxnID struct {
	GTID GTID `json:"gtid,omitzero"`
	// Where the transaction begins, as in [Txn].
	ServerUUID string `json:"server_uuid,omitempty"`
	File       string `json:"file,omitempty"`
	Start      uint64 `json:"start,omitempty"`
	Chunk      string `json:"chunk,omitempty"` // names a snapshot chunk
}

// ID returns the identity of t.
func (t *Txn) ID() TxnID {
	if t.Snapshot != nil {
		return TxnID{Chunk: t.Snapshot.String()}
	}
	return TxnID{GTID: t.GTID, ServerUUID: t.ServerUUID, File: t.File, Start: t.Start}
}

// Same reports whether both name one transaction. A GTID does so on any server.
func (id TxnID) Same(other TxnID) bool {
	if !id.GTID.IsZero() && !other.GTID.IsZero() {
		return id.GTID == other.GTID
	}
	id.GTID, other.GTID = GTID{}, GTID{}
	return id == other && id != TxnID{}
}

// String returns the position and the GTID, as far as they are known.
func (id TxnID) String() string {
	switch {
	case id.Chunk != "":
		return "snapshot chunk " + id.Chunk
	case id.File == "":
		return id.GTID.String()
	case id.GTID.IsZero():
		return fmt.Sprintf("%s:%d", id.File, id.Start)
	}
	return fmt.Sprintf("%s:%d (%s)", id.File, id.Start, id.GTID)
}

// FailedTransaction returns the transaction that caused err, if skipping it would
// avoid the error.
func FailedTransaction(err error) (TxnID, bool) {
	var cause interface{ Transaction() (TxnID, bool) }
	if errors.As(err, &cause) {
		return cause.Transaction()
	}
	return TxnID{}, false
}
