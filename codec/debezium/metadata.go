package debezium

import (
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/envelope"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/inttext"
)

// opOf returns the envelope's op.
func opOf(r *event.Row) byte {
	if r.Op == event.Insert && r.Event.Snapshot() != nil {
		return 'r'
	}
	return ops[r.Op]
}

// appendMetadata appends the text of an envelope field. ok is false for null.
func (c *Codec) appendMetadata(dst []byte, kind envelope.Kind, r *event.Row) (_ []byte, ok bool) {
	switch e := r.Event; kind {
	case envelope.Op:
		return append(dst, opOf(r)), true
	case envelope.Version:
		return append(dst, Version...), true
	case envelope.Connector:
		return append(dst, connectorOf(e)...), true
	case envelope.Name:
		return append(dst, c.name...), true
	case envelope.Snapshot:
		if opOf(r) == 'r' {
			return append(dst, "incremental"...), true
		}
		return append(dst, "false"...), true
	case envelope.Database:
		return append(dst, r.Table.Schema...), true
	case envelope.Table:
		return append(dst, r.Table.Name...), true
	case envelope.File:
		return append(dst, e.File...), true
	case envelope.Query:
		return append(dst, r.Query...), len(r.Query) > 0
	case envelope.GTID:
		if e.Txn != nil && !e.Txn.GTID.IsZero() {
			return e.Txn.GTID.Append(dst), true
		}
	case envelope.TransactionID:
		if r.TotalOrder != 0 {
			return e.Txn.AppendID(dst), true
		}
	default:
		if n, ok := metadataNumber(kind, r); ok {
			return inttext.AppendInt(dst, n), true
		}
	}
	return dst, false
}

// metadataNumber returns an integer field of the envelope. ok is false for null.
func metadataNumber(kind envelope.Kind, r *event.Row) (n int64, ok bool) {
	switch e := r.Event; kind {
	case envelope.Millis:
		return commitTime(e) / 1000, true
	case envelope.Micros:
		return commitTime(e), true
	case envelope.Nanos:
		return commitTime(e) * 1000, true
	case envelope.ServerID:
		return int64(e.ServerID), true
	case envelope.Position:
		return int64(e.Start), true
	case envelope.Row:
		return r.Ordinal - e.Ordinal, true
	case envelope.Thread:
		if e.Txn != nil {
			n = int64(e.Txn.ThreadID)
		}
	case envelope.TotalOrder:
		n = r.TotalOrder
	case envelope.TableOrder:
		n = r.TableOrder
	}
	return n, n != 0
}

// appendTransaction appends the envelope's transaction block.
func (c *Codec) appendTransaction(dst []byte, r *event.Row) []byte {
	if r.TotalOrder == 0 {
		return append(dst, `,"transaction":null`...)
	}
	dst = c.appendMetadataJSON(append(dst, `,"transaction":{"id":`...), envelope.TransactionID, r)
	dst = inttext.AppendInt(append(dst, `,"total_order":`...), r.TotalOrder)
	return append(inttext.AppendInt(append(dst, `,"data_collection_order":`...), r.TableOrder), '}')
}
