package wire

import (
	"encoding/binary"
	"hash/crc32"
)

const keepBuffer = 1 << 20 // larger buffers are not kept for the next use

// fixedFields encodes the metadata that all entries of a producer share.
func fixedFields(o *ProducerOptions) []byte {
	b := appendText(nil, metadataProducerName, o.Name)
	if o.Batching {
		// A Key_Shared subscription routes a whole entry by its ordering key, or else
		// by its first key. A constant keeps every key's messages in order (I4).
		b = appendText(b, metadataOrderingKey, o.Topic)
	}
	return b
}

// composer writes entries into a connection's buffer. One goroutine at a time.
type composer struct {
	buf  []byte // what goes to the broker next
	raw  []byte // a batch before compression
	comp compressor
}

// entry appends the SEND of msgs, as a batch if so asked, and returns the size that the broker's limits
// are about: metadata and payload. If that is above limit nothing is appended.
//
//	[total][command size][BaseCommand SEND][0x0e01][CRC-32C of what follows][metadata size][MessageMetadata][payload]
func (w *composer) entry(p *Producer, pid uint64, msgs []Message, publishTime int64, limit int) (int, error) {
	first, last := &msgs[0], &msgs[len(msgs)-1]
	payload, plain := first.Source.Value(), 0
	if p.o.Batching {
		payload = nil
		for i := range msgs {
			plain += msgs[i].Size
		}
		if p.compression != compressNone {
			if cap(w.raw) > keepBuffer {
				w.raw = nil
			}
			w.raw = appendBatch(w.raw[:0], msgs)
			payload = w.raw
		}
	} else {
		plain = len(payload)
	}
	compressed, typ, err := w.comp.compress(p.compression, payload)
	if err != nil {
		return 0, err
	}

	start := len(w.buf)
	b := append(w.buf, 0, 0, 0, 0, 0, 0, 0, 0)
	b = append(b, baseType<<3, cmdSend, cmdSend<<3|lengthDelimited, 0)
	send := len(b)
	b = appendNum(b, sendProducerID, pid)
	b = appendNum(b, sendSequenceID, uint64(first.ID))
	if p.o.Batching {
		b = appendNum(b, sendNumMessages, uint64(len(msgs)))
		b = appendNum(b, sendHighestSequenceID, uint64(last.ID))
	}
	b[send-1] = byte(len(b) - send) // at most 4 fields of 11 bytes
	binary.BigEndian.PutUint32(b[start+4:], uint32(len(b)-start-8))

	b = append(b, 0x0e, 0x01, 0, 0, 0, 0)
	checked := len(b)
	b = append(b, 0, 0, 0, 0)
	b = append(b, p.fixedFields...)
	b = appendNum(b, metadataSequenceID, uint64(first.ID))
	b = appendNum(b, metadataPublishTime, uint64(publishTime))
	if !p.o.Batching {
		b = appendMetadata(b, first.Source)
	} else {
		// Like other clients, use the first key for the entry.
		b = appendEntryKey(b, first.Source)
		b = appendNum(b, metadataNumMessagesInBatch, uint64(len(msgs)))
		b = appendNum(b, metadataHighestSequenceID, uint64(last.ID))
	}
	if first.SchemaVersion != nil {
		b = appendText(b, metadataSchemaVersion, string(*first.SchemaVersion))
	}
	if typ != compressNone {
		b = appendNum(b, metadataCompression, uint64(typ))
	}
	b = appendNum(b, metadataUncompressedSize, uint64(plain))
	binary.BigEndian.PutUint32(b[checked:], uint32(len(b)-checked-4))
	if p.o.Batching && p.compression == compressNone {
		b = appendBatch(b, msgs)
	} else {
		b = append(b, compressed...)
	}
	size := len(b) - checked - 4
	w.buf = b
	if size > limit {
		w.buf = b[:start]
		return size, nil
	}
	binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start-4))
	binary.BigEndian.PutUint32(b[checked-4:], crc32.Checksum(b[checked:], castagnoli))
	return size, nil
}
