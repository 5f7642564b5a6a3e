package wire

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
	ProduceKey         = 0
	MinProduceVersion  = 3
	ZstdProduceVersion = 7
	MaxProduceVersion  = 8
)

// AppendProduceHeader appends everything of a Produce request before its topics,
// with room for the size in front and for the number of topics at the end.
func AppendProduceHeader(dst []byte, version int16, correlation int32, clientID, transactionalID string, timeoutMs int32) []byte {
	be := binary.BigEndian
	dst = append(dst, 0, 0, 0, 0)
	dst = be.AppendUint16(dst, ProduceKey)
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

// Produce stores one message, without a producer ID.
func (c *Conn) Produce(ctx context.Context, id PartitionID, m *sink.Message, timeout time.Duration) error {
	version, err := c.Version(ProduceKey, MinProduceVersion, MaxProduceVersion)
	if err != nil {
		return err
	}
	params := BatchParams{ProducerID: -1, Epoch: -1, Sequence: -1, Time: time.Now().UnixMilli()}
	entries := []Entry{NewEntry(sink.NewSlab(*m).At(0), 0)}
	batch, _, err := AppendBatch(nil, params, entries, &Compressor{codec: codecNone}, nil)
	if err != nil {
		return err
	}
	frame, err := c.rawExchange(ctx, ProduceKey, version, nil, func(dst []byte) []byte {
		return appendSingleProduce(dst, id, batch, timeout)
	})
	if err != nil {
		return err
	}
	result := errShortResponse
	err = ParseProduce(frame[8:], version, func(p ProduceResult) error {
		if result = nil; p.Code != CodeNoError {
			result = &Error{p.Code, string(p.Message)}
		}
		return nil
	})
	return cmp.Or(err, result)
}

// appendSingleProduce appends the body of a Produce request with one batch.
func appendSingleProduce(dst []byte, id PartitionID, batch []byte, timeout time.Duration) []byte {
	be := binary.BigEndian
	dst = be.AppendUint16(dst, 0xffff) // no transactional ID
	dst = be.AppendUint16(dst, 0xffff) // acks: all in-sync replicas
	dst = be.AppendUint32(dst, uint32(timeout.Milliseconds()))
	dst = be.AppendUint32(dst, 1)
	dst = append(be.AppendUint16(dst, uint16(len(id.Topic))), id.Topic...)
	dst = be.AppendUint32(dst, 1)
	dst = be.AppendUint32(dst, uint32(id.Partition))
	return append(be.AppendUint32(dst, uint32(len(batch))), batch...)
}

// ProduceResult is the answer for one partition.
type ProduceResult struct {
	Topic     []byte // aliases the response
	Partition int32
	Code      int16
	Offset    int64
	Message   []byte // the broker's words, aliases the response; may be empty
}

// ParseProduce calls each for every partition of a Produce response, which
// begins after the correlation id. It allocates nothing.
func ParseProduce(b []byte, version int16, each func(ProduceResult) error) error {
	if version < MinProduceVersion || version > MaxProduceVersion {
		return fmt.Errorf("kafka: unsupported Produce version %d", version)
	}
	r := reader{b: b}
	for topics := r.count(6); topics > 0; topics-- {
		var p ProduceResult
		p.Topic = r.string()
		for n := r.count(22); n > 0; n-- {
			p.Partition, p.Code, p.Offset, p.Message = r.int32(), r.int16(), r.int64(), nil
			r.int64() // log append time
			if version >= 5 {
				r.int64() // log start offset
			}
			if version >= 8 {
				for e := r.count(6); e > 0; e-- {
					r.int32()
					if s := r.string(); p.Message == nil {
						p.Message = s
					}
				}
				if s := r.string(); len(s) > 0 {
					p.Message = s
				}
			}
			if r.err != nil {
				return r.err
			}
			if err := each(p); err != nil {
				return err
			}
		}
	}
	r.int32() // see ProduceThrottle
	return r.err
}

// ProduceThrottle returns the delay that a quota imposes, from a response that
// ParseProduce has accepted.
func ProduceThrottle(b []byte) time.Duration {
	return time.Duration(int32(binary.BigEndian.Uint32(b[len(b)-4:]))) * time.Millisecond
}
