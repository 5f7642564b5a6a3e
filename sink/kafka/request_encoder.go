package kafka

import (
	"encoding/binary"
	"time"

	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// encoder builds Produce requests. It belongs to one broker's goroutine.
type encoder struct {
	ses     *session
	comp    *wire.Compressor
	scratch []byte
	corr    int32
}

// encode writes the request. Batches that are already encoded keep their bytes.
func (e *encoder) encode(r *request, p *pipe) error {
	be := binary.BigEndian
	ses := e.ses
	e.corr++
	r.corr = e.corr
	params := wire.BatchParams{
		ProducerID: ses.producerID, // does not change once the session has started
		Epoch:      ses.epoch,
		Time:       time.Now().UnixMilli(),

		Transactional: ses.txn != nil,
	}
	size := 512
	for _, bt := range r.batches {
		size += len(bt.l.t.name) + batchOverhead + bt.size()
	}
	buf := r.buf[:0]
	if size > cap(buf) {
		// Leave room, because requests grow gradually under load.
		buf = make([]byte, 0, size+min(size, ses.s.o.BatchBytes))
	}
	buf = wire.AppendProduceHeader(buf, p.version, r.corr, ses.s.o.ClientID, ses.s.o.transactionalID(), int32(ses.s.o.RequestTimeout.Milliseconds()))
	topicsAt := len(buf) - 4
	topics, partsAt, parts := 0, 0, 0
	var last *topic
	for _, bt := range r.batches {
		if bt.l.t != last {
			last = bt.l.t
			topics++
			buf = be.AppendUint16(buf, uint16(len(last.name)))
			buf = append(buf, last.name...)
			partsAt, parts = len(buf), 0
			buf = append(buf, 0, 0, 0, 0)
		}
		parts++
		be.PutUint32(buf[partsAt:], uint32(parts))
		buf = be.AppendUint32(buf, uint32(bt.l.partition))
		buf = append(buf, 0, 0, 0, 0)
		bt.at = len(buf)
		if bt.raw != nil {
			buf = append(buf, bt.raw...)
		} else {
			params.Sequence = bt.sequence()
			var err error
			if buf, e.scratch, err = wire.AppendBatch(buf, params, bt.entries, e.comp, e.scratch); err != nil {
				return err
			}
			if cap(e.scratch) > 4<<20 {
				e.scratch = nil
			}
		}
		bt.end = len(buf)
		if bt.end-bt.at > maxBatchBytes {
			r.buf = buf
			return ses.recordTooLarge(bt, bt.end-bt.at)
		}
		be.PutUint32(buf[bt.at-4:], uint32(bt.end-bt.at))
	}
	be.PutUint32(buf[topicsAt:], uint32(topics))
	be.PutUint32(buf, uint32(len(buf)-4))
	r.buf = buf
	for _, bt := range r.batches {
		if bt.raw == nil {
			bt.raw = buf[bt.at:bt.end:bt.end]
		}
	}
	return nil
}
