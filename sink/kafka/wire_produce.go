package kafka

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/sink"
)

// Versions of the Produce API that are written and read here. 3 is the first with
// record batches v2, 7 the first with zstd, 8 the last one that is not "flexible".
const (
	produceKey         = 0
	minProduceVersion  = 3
	zstdProduceVersion = 7
	maxProduceVersion  = 8
)

// appendProduceHeader appends everything of a Produce request before its topics,
// with room for the size in front and for the number of topics at the end.
func appendProduceHeader(dst []byte, version int16, correlation int32, clientID, transactionalID string, timeoutMs int32) []byte {
	be := binary.BigEndian
	dst = append(dst, 0, 0, 0, 0)
	dst = be.AppendUint16(dst, produceKey)
	dst = be.AppendUint16(dst, uint16(version))
	dst = be.AppendUint32(dst, uint32(correlation))
	dst = be.AppendUint16(dst, uint16(len(clientID)))
	dst = append(dst, clientID...)
	if transactionalID == "" {
		dst = be.AppendUint16(dst, 0xffff) // none
	} else {
		dst = be.AppendUint16(dst, uint16(len(transactionalID)))
		dst = append(dst, transactionalID...)
	}
	dst = be.AppendUint16(dst, 0xffff) // acks: all in-sync replicas
	dst = be.AppendUint32(dst, uint32(timeoutMs))
	return append(dst, 0, 0, 0, 0)
}

// produce stores one message, without a producer ID.
func (c *conn) produce(ctx context.Context, id partitionID, m *sink.Message, timeout time.Duration) error {
	version, err := c.version(produceKey, minProduceVersion, maxProduceVersion)
	if err != nil {
		return err
	}
	params := batchParams{producerID: -1, epoch: -1, sequence: -1, time: time.Now().UnixMilli()}
	entries := []entry{newEntry(m, 0)}
	batch, _, err := appendBatch(nil, params, entries, &compressor{codec: codecNone}, nil)
	if err != nil {
		return err
	}
	frame, err := c.rawExchange(ctx, produceKey, version, func(dst []byte) []byte {
		return appendSingleProduce(dst, id, batch, timeout)
	})
	if err != nil {
		return err
	}
	result := errShortResponse
	err = parseProduce(frame[8:], version, func(p *producePartition) error {
		if result = nil; p.code != codeNoError {
			result = &Error{p.code, string(p.message)}
		}
		return nil
	})
	return cmp.Or(err, result)
}

// appendSingleProduce appends the body of a Produce request with one batch.
func appendSingleProduce(dst []byte, id partitionID, batch []byte, timeout time.Duration) []byte {
	be := binary.BigEndian
	dst = be.AppendUint16(dst, 0xffff) // no transactional ID
	dst = be.AppendUint16(dst, 0xffff) // acks: all in-sync replicas
	dst = be.AppendUint32(dst, uint32(timeout.Milliseconds()))
	dst = be.AppendUint32(dst, 1)
	dst = append(be.AppendUint16(dst, uint16(len(id.topic))), id.topic...)
	dst = be.AppendUint32(dst, 1)
	dst = be.AppendUint32(dst, uint32(id.partition))
	return append(be.AppendUint32(dst, uint32(len(batch))), batch...)
}

// producePartition is the answer for one partition.
type producePartition struct {
	topic     []byte // aliases the response
	partition int32
	code      int16
	offset    int64
	message   []byte // the broker's words, aliases the response; may be empty
}

// parseProduce calls each for every partition of a Produce response, which
// begins after the correlation id. It allocates nothing.
func parseProduce(b []byte, version int16, each func(*producePartition) error) error {
	if version < minProduceVersion || version > maxProduceVersion {
		return fmt.Errorf("kafka: unsupported Produce version %d", version)
	}
	r := reader{b: b}
	for topics := r.count(6); topics > 0; topics-- {
		var p producePartition
		p.topic = r.string()
		for n := r.count(22); n > 0; n-- {
			p.partition, p.code, p.offset, p.message = r.int32(), r.int16(), r.int64(), nil
			r.int64() // log append time
			if version >= 5 {
				r.int64() // log start offset
			}
			if version >= 8 {
				for e := r.count(6); e > 0; e-- {
					r.int32()
					if s := r.string(); p.message == nil {
						p.message = s
					}
				}
				if s := r.string(); len(s) > 0 {
					p.message = s
				}
			}
			if r.err != nil {
				return r.err
			}
			if err := each(&p); err != nil {
				return err
			}
		}
	}
	r.int32() // throttle time: the broker stops reading from us by itself
	return r.err
}
