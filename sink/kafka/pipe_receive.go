package kafka

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// read handles the answers, which come in the order of the requests.
func (p *pipe) read() {
	var frame []byte
	for {
		var err error
		frame, err = p.conn.ReadFrame(frame)
		if err == nil {
			err = p.handle(frame)
		}
		if err != nil {
			p.disconnect(err)
			return
		}
		if cap(frame) > 1<<20 {
			frame = nil
		}
	}
}

// answer is the part of a response's effect that must wait until mu is released.
type answer struct {
	*request
	fatal    error        // ends the session
	ended    error        // the session had ended before
	stranded []wire.Entry // returned to their lanes after that
}

// handle applies one response, and calls the messages' callbacks.
func (p *pipe) handle(frame []byte) error {
	ses := p.b.ses
	a, err := p.apply(frame)
	if err != nil {
		return err
	}
	for _, bt := range a.acked {
		ses.acknowledged(bt)
	}
	ses.done(a.stranded, a.ended)
	if a.fatal != nil {
		ses.fail(ses.reportGap(a.fatal))
	}
	p.reuse(a.request)
	return nil
}

// apply settles the batches of the oldest request.
func (p *pipe) apply(frame []byte) (a answer, err error) {
	ses := p.b.ses
	ses.mu.Lock()
	defer ses.mu.Unlock()
	if len(p.sent) == 0 {
		return a, errors.New("kafka: unsolicited response")
	}
	r := p.sent[0]
	if err := r.validate(frame, p.version); err != nil {
		return a, err
	}
	killpoint.Hit("kafka.answer") // under the lock: nothing else is sent meanwhile
	p.lastSilence = p.silence()
	p.answeredAt = time.Now()
	p.sent = slices.Delete(p.sent, 0, 1)
	p.throttle(wire.ProduceThrottle(frame))
	p.setDeadlines()
	p.b.limit.answered(r)
	p.b.setErr(nil)

	a = answer{request: r, ended: ses.err}
	next := 0
	_ = wire.ParseProduce(frame[8:], p.version, func(result wire.ProduceResult) error { // validate has parsed it
		next = r.find(&result, next)
		bt := r.batches[next]
		acked, err := ses.settle(bt, &result)
		if acked {
			r.acked = append(r.acked, bt)
		}
		a.fatal = cmp.Or(a.fatal, err)
		return nil
	})
	if len(p.b.ready) > 0 || !p.conn.Expires.IsZero() { // otherwise the sender has nothing to do
		p.b.signal()
	}
	if a.ended != nil { // session.fail emptied the lanes while these batches were in flight
		for _, bt := range r.batches {
			a.stranded = bt.l.drain(a.stranded)
		}
	}
	return a, nil
}

// validate checks that a response answers each batch of r once. Otherwise, no part of it may take effect.
func (r *request) validate(frame []byte, version int16) error {
	if corr := int32(binary.BigEndian.Uint32(frame[4:])); corr != r.corr {
		return fmt.Errorf("kafka: out-of-order response (correlation id %d, not %d)", corr, r.corr)
	}
	next, n := 0, 0
	err := wire.ParseProduce(frame[8:], version, func(a wire.ProduceResult) error {
		next = r.find(&a, next)
		if next < 0 || r.batches[next].answered {
			return fmt.Errorf("kafka: unexpected partition %s/%d in a Produce response", a.Topic, a.Partition)
		}
		r.batches[next].answered = true
		n++
		return nil
	})
	if err == nil && n != len(r.batches) {
		err = fmt.Errorf("kafka: the Produce response covers %d of %d partitions", n, len(r.batches))
	}
	return err
}

// reuse keeps a request and its confirmed batches for another use.
func (p *pipe) reuse(r *request) {
	ses := p.b.ses
	ses.mu.Lock()
	defer ses.mu.Unlock()
	for _, bt := range r.acked {
		ses.recycle(bt)
	}
	clear(r.batches)
	clear(r.acked)
	r.batches = r.batches[:0]
	r.acked = r.acked[:0]
	p.free = append(p.free, r)
}

// find returns the index of the batch that a answers, looking from hint on; -1: none.
func (r *request) find(a *wire.ProduceResult, hint int) int {
	for i := range r.batches {
		k := (hint + i) % len(r.batches)
		if l := r.batches[k].l; l.partition == a.Partition && l.t.name == string(a.Topic) {
			return k
		}
	}
	return -1
}
