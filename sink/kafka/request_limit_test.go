package kafka

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/defaults"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
	"github.com/binlogmq/binlogmq/test/testenv/bubble"
	"github.com/binlogmq/binlogmq/test/testenv/gateway"
)

// padded returns numbered messages of about 10 kB for one partition.
func padded(from, n int) []sink.Message {
	msgs := numbered(nil, "shop", 1, from, n)
	for i := range msgs {
		msgs[i].Key = bytes.Repeat([]byte("x"), 10_000)
	}
	return msgs
}

func TestHalvedBatchesArriveOnce(t *testing.T) {
	for _, delivery := range []string{AtLeastOnce, Sequenced} {
		for name, c := range map[string]struct {
			limit       int
			lostAnswers int64
		}{
			"size limit":            {limit: 100_000},
			"stored before halving": {lostAnswers: 2},
			"stored, halved twice":  {lostAnswers: 4},
			"stored after halving":  {limit: 300_000, lostAnswers: 2},
		} {
			t.Run(delivery+"/"+name, func(t *testing.T) {
				broker, g := hosted(t, 1, gateway.Rules{MaxRequestBytes: c.limit})
				s := newSink(t, at([]string{g.Addr}))
				if delivery == Sequenced {
					s = newSequenced(t, s.o, nil, sink.Same)
				}
				publishAll(t, s, padded(0, 1)) // from now on, requests are pipelined
				g.LoseAnswers.Store(c.lostAnswers)
				publishAll(t, s, padded(1, 299))
				verify(t, readAll(t, broker, "shop", 300), 300)
			})
		}
	}
}

func TestMessageAboveTheRequestLimitIsNamed(t *testing.T) {
	_, g := hosted(t, 1, gateway.Rules{MaxRequestBytes: 50_000})
	s := newSink(t, at([]string{g.Addr}))
	msgs := numbered(new(fates), "shop", 1, 0, 1)
	msgs[0].Key = make([]byte, 60_000)
	_, err := s.Publish(ctxFor(t, patience), sink.NewSlab(msgs...))
	must(t, err)
	eventually(t, "advice about the size", func() bool { return strings.Contains(fmt.Sprint(s.Status().Err), "max_message_bytes") })
	must(t, s.Reset(ctxFor(t, patience)))
}

func TestHalvedLimitExpires(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var limit requestLimit
		b := &producerBatch{entries: make([]wire.Entry, 100)}
		limit.shrink(&request{batches: []*producerBatch{b}}, defaults.KafkaBatchBytes)
		halved := limit.bytes()
		if time.Sleep(halvedFor); halved != b.size()/2 || limit.bytes() != maxBatchBytes {
			t.Errorf("the limit is %d, and later %d", halved, limit.bytes())
		}
	})
}
