package flat

import (
	"strconv"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
)

// metadataWriter appends the JSON value of a metadata field.
type metadataWriter func(dst []byte, r *event.Row) []byte

type metadataField struct {
	label []byte
	write metadataWriter
}

var metadataWriters = map[string]metadataWriter{
	"op":        appendOperation,
	"database":  func(dst []byte, r *event.Row) []byte { return appendString(dst, r.Table.Schema) },
	"table":     func(dst []byte, r *event.Row) []byte { return appendString(dst, r.Table.Name) },
	"ts_ms":     func(dst []byte, r *event.Row) []byte { return strconv.AppendInt(dst, r.Event.Txn.Time/1000, 10) },
	"gtid":      appendGTID,
	"position":  appendPosition,
	"row":       func(dst []byte, r *event.Row) []byte { return strconv.AppendInt(dst, r.Index, 10) },
	"server_id": func(dst []byte, r *event.Row) []byte { return strconv.AppendInt(dst, int64(r.Event.ServerID), 10) },
}

func appendString(dst []byte, s string) []byte {
	return jsonwrite.Close(append(append(dst, '"'), s...), len(dst)+1)
}

func appendOperation(dst []byte, r *event.Row) []byte {
	if r.Op == event.Insert && r.Event.Snapshot() != nil {
		return append(dst, `"snapshot"`...)
	}
	return appendString(dst, r.Op.String())
}

func appendGTID(dst []byte, r *event.Row) []byte {
	if r.Event.Txn.GTID.IsZero() {
		return append(dst, "null"...)
	}
	return append(r.Event.Txn.GTID.Append(append(dst, '"')), '"')
}

func appendPosition(dst []byte, r *event.Row) []byte {
	dst = appendString(dst, r.Event.File)
	dst[len(dst)-1] = ':'
	return append(strconv.AppendUint(dst, r.Event.Start, 10), '"')
}
