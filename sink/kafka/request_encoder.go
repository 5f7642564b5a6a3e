package kafka

import (
	"encoding/binary"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/cores"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// All sinks of a process share these buffers, so that memory follows the
// requests that are being written and not the number of sinks.
var requestBuffers, batchBuffers bufferPool

type bufferPool struct{ pool sync.Pool }

// maxPooled keeps the buffer of a huge row out of a pool.
const maxPooled = 8 << 20

// get returns an empty buffer with room for size bytes.
func (p *bufferPool) get(size int) *[]byte {
	buf, _ := p.pool.Get().(*[]byte)
	if buf == nil || size > cap(*buf) {
		return new(make([]byte, 0, size+min(size/2, 1<<20))) // requests grow gradually under load
	}
	*buf = (*buf)[:0]
	return buf
}

func (p *bufferPool) put(buffers ...*[]byte) {
	for _, buf := range buffers {
		if cap(*buf) <= maxPooled {
			p.pool.Put(buf)
		}
	}
}

// encoder builds Produce requests. It belongs to one broker's goroutine.
type encoder struct {
	ses  *session
	corr int32
}

// parallelBytes is the size from which the batches of a request are compressed
// on several cores.
const parallelBytes = 256 << 10

// encode returns the bytes of a request. The caller puts them back into requestBuffers.
func (e *encoder) encode(r *request, p *pipe) (*[]byte, error) {
	be, o := binary.BigEndian, &e.ses.s.o
	e.corr++
	r.corr = e.corr
	now := time.Now().UnixMilli()
	framing, size := 512, 0
	for _, bt := range r.batches {
		framing += len(bt.l.t.name) + batchOverhead
		size += bt.size()
		if bt.time == 0 {
			bt.time = now
		}
	}
	var compressed [][]byte
	if workers := min(len(r.batches), cores.InUse()); o.Compression != "none" && size >= parallelBytes && workers > 1 {
		buffers := make([]*[]byte, workers)
		for i := range buffers {
			buffers[i] = batchBuffers.get(0)
		}
		defer batchBuffers.put(buffers...)
		var err error
		if compressed, err = e.compress(r.batches, buffers); err != nil {
			return nil, err
		}
		size = 0
		for _, b := range compressed {
			size += len(b)
		}
	}
	out := requestBuffers.get(framing + size)
	buf := wire.AppendProduceHeader(*out, p.version, r.corr, o.ClientID, o.transactionalID(), int32(o.RequestTimeout.Value().Milliseconds()))
	topicsAt := len(buf) - 4
	topics, partsAt, parts := 0, 0, 0
	var last *topic
	for i, bt := range r.batches {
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
		at := len(buf)
		if compressed != nil {
			buf = append(buf, compressed[i]...)
		} else {
			var err error
			if buf, err = e.appendBatch(buf, bt); err != nil {
				return nil, err
			}
		}
		if bt.encoded = len(buf) - at; bt.encoded > maxBatchBytes {
			return nil, e.ses.recordTooLarge(bt, bt.encoded)
		}
		be.PutUint32(buf[at-4:], uint32(bt.encoded))
	}
	be.PutUint32(buf[topicsAt:], uint32(topics))
	be.PutUint32(buf, uint32(len(buf)-4))
	*out, r.size = buf, len(buf)
	return out, nil
}

// compress encodes the batches on one goroutine per buffer, and returns parts of those buffers. A compressor
// asks for room for its worst case, so a buffer per batch would hold several times the bytes of the request.
func (e *encoder) compress(batches []*producerBatch, buffers []*[]byte) ([][]byte, error) {
	out, errs := make([][]byte, len(batches)), make([]error, len(batches))
	var next atomic.Int64
	work := func(buf *[]byte) {
		for i := int(next.Add(1)) - 1; i < len(batches); i = int(next.Add(1)) - 1 {
			start := len(*buf)
			if *buf, errs[i] = e.appendBatch(*buf, batches[i]); errs[i] != nil {
				return
			}
			out[i] = (*buf)[start:]
		}
	}
	var wg sync.WaitGroup
	for _, buf := range buffers[1:] {
		wg.Go(func() { work(buf) })
	}
	work(buffers[0])
	wg.Wait()
	return out, errors.Join(errs...)
}

// appendBatch is safe for concurrent use with different batches.
func (e *encoder) appendBatch(dst []byte, bt *producerBatch) ([]byte, error) {
	ses := e.ses
	params := wire.BatchParams{
		ProducerID: ses.producerID, // does not change while a batch is in flight
		Epoch:      ses.epoch, Sequence: bt.kafkaSequence(), Time: bt.time, Transactional: ses.txn != nil,
	}
	return ses.s.compressorsFor(bt).AppendBatch(dst, params, bt.entries)
}
