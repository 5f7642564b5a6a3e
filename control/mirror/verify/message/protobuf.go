package message

import (
	"cmp"

	"google.golang.org/protobuf/encoding/protowire"

	canalwire "github.com/binlogmq/binlogmq/internal/lib/canal/wire"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
)

// Field numbers from CanalProtocol.proto and EntryProtocol.proto.
const (
	packetBody, messagesEntry           = 5, 2
	entryHeader, entryStore             = 1, 3
	headerSchema, headerTable           = 8, 9
	changeType, changeIsDDL, changeRow  = 2, 10, 12
	rowBefore, rowAfter                 = 1, 2
	columnName, columnNull, columnValue = 3, 6, 8
)

var protobufOps = map[uint64][]byte{uint64(canalwire.Insert): []byte("insert"), uint64(canalwire.Update): []byte("update")}

func (d *Decoder) parseProtobuf(packet []byte) (malformed error) {
	get := func(message []byte, number protowire.Number) (found canalwire.Field) {
		malformed = cmp.Or(malformed, canalwire.Fields(message, func(f canalwire.Field) error {
			if f.Number == number {
				found = f
			}
			return nil
		}))
		return found
	}
	v, entry := &d.value, get(get(packet, packetBody).Bytes, messagesEntry).Bytes
	header, change := get(entry, entryHeader).Bytes, get(entry, entryStore).Bytes
	v.Schema, v.Table = get(header, headerSchema).Bytes, get(header, headerTable).Bytes
	eventType := get(change, changeType).Varint
	v.Op = protobufOps[eventType]
	switch {
	case get(change, changeIsDDL).Varint != 0:
		v.Kind = Statement
	case eventType == uint64(canalwire.Delete):
		v.Kind = Delete
	}
	d.text = d.text[:0]
	err := canalwire.Fields(get(change, changeRow).Bytes, func(column canalwire.Field) error {
		f := Field{Name: get(column.Bytes, columnName).Bytes}
		if start := len(d.text); get(column.Bytes, columnNull).Varint == 0 {
			d.text = jsonwrite.AppendString(d.text, get(column.Bytes, columnValue).Bytes)
			f.Value = d.text[start:]
		}
		switch column.Number {
		case rowBefore:
			v.Before = append(v.Before, f)
		case rowAfter:
			v.Row = append(v.Row, f)
		}
		return nil
	})
	return cmp.Or(err, malformed)
}
