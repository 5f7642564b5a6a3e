package kafka

import (
	"encoding/binary"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// FuzzHandle feeds the answer to a request with two batches: whatever it says,
// every message is still in exactly one place.
func FuzzHandle(f *testing.F) {
	frame := func(body []byte) []byte {
		b := binary.BigEndian.AppendUint32(nil, uint32(len(body)+4))
		return append(binary.BigEndian.AppendUint32(b, 1), body...)
	}
	ok := kmsg.NewPtrProduceResponse()
	ok.Version = wire.MaxProduceVersion
	rt := kmsg.NewProduceResponseTopic()
	rt.Topic = "t"
	for p := range int32(2) {
		tp := kmsg.NewProduceResponseTopicPartition()
		tp.Partition = p
		rt.Partitions = append(rt.Partitions, tp)
	}
	ok.Topics = append(ok.Topics, rt)
	for _, codes := range [][2]int16{{0, 0}, {6, 0}, {0, 45}, {10, 20}, {46, 47}, {10, 10}} {
		ok.Topics[0].Partitions[0].ErrorCode, ok.Topics[0].Partitions[1].ErrorCode = codes[0], codes[1]
		f.Add(frame(ok.AppendTo(nil)))
	}
	ok.Topics[0].Partitions[1].Partition = 0
	f.Add(frame(ok.AppendTo(nil)))
	o := complete(at([]string{"127.0.0.1:1"}))
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) < 8 {
			return
		}
		s := assemble(o, nil)
		ses := &session{
			s: s, retries: &s.retrier.count, wake: make(chan struct{}, 1), space: make(chan struct{}, 1),
			topics: map[string]*topicLanes{}, brokers: map[int32]*broker{}, refresh: map[string]struct{}{}, started: true,
		}
		ses.cancel = func(error) {}
		br := &broker{ses: ses, wake: make(chan struct{}, 1)}
		p := &pipe{b: br, conn: &wire.Conn{Conn: deadConn{}}, version: wire.MaxProduceVersion}
		var owner fates
		msgs := numbered(&owner, "t", 2, 0, 6)
		tl := ses.addTopic(&topic{name: "t", partitions: 2, batchBytes: 1 << 20})
		for i := range msgs {
			l, err := ses.lane(tl, msgs[i].Partition)
			if err != nil {
				t.Fatal(err)
			}
			ses.msgs++
			ses.bytes += int64(msgs[i].Size())
			l.enqueue(wire.NewEntry(sink.NewSlab(msgs[i]).At(0), msgs[i].Size()))
			l.lead(br)
		}
		r := p.take()
		if _, err := (&encoder{ses: ses}).encode(r, p); err != nil {
			t.Fatal(err)
		}
		r.corr = 1
		p.sent = append(p.sent, r)
		err := p.handle(b)
		if err != nil && len(p.sent) != 1 {
			t.Fatal("a torn answer took effect")
		}
		ses.fail(sink.ErrReset)
		p.err = err
		p.giveBack()
		if ok, errs := owner.count(); ok+len(errs) != len(msgs) || ses.msgs != 0 || ses.bytes != 0 {
			t.Fatalf("%d done, %d failed of %d; in flight %d", ok, len(errs), len(msgs), ses.msgs)
		}
		for _, l := range tl.lanes {
			if l.waiting != nil {
				l.waiting.Stop()
			}
		}
	})
}
