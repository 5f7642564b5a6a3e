package pulsar

import (
	"bytes"
	"testing"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/sinktest"
)

// The built-in producer reads a message until it is stopped, and the owner reuses a message that has failed.
func TestProducerStopsBeforeMessagesFail(t *testing.T) {
	cl := newCluster()
	s := opened(t, cl, nil)
	cl.set(func() { cl.fate = on(5, failed) })
	r := sinktest.NewRecorder(func(m *sink.Message, err error) {
		cl.set(func() {
			if err != nil && cl.topic(topic).stopped == 0 {
				t.Errorf("message %d has failed while its producer may still send it", m.Sequence)
			}
		})
	})
	n, _ := s.Publish(limit(t), sink.NewSlab(sinktest.Messages(r, topic, 0, 1, 10)...))
	if err := r.Wait(limit(t), n); err != nil {
		t.Fatal(err)
	}
	if _, failed := r.Count(); failed == 0 {
		t.Error("nothing failed")
	}
}

func TestEveryByteOfTheMetadataIsChecked(t *testing.T) {
	for size := range 26 {
		for at := -1; at < size; at++ {
			text := bytes.Repeat([]byte{0x7f}, size)
			if at >= 0 {
				text[at] = 0x80
			}
			for i, m := range []*sink.Message{{Key: text}, {Headers: []sink.Header{{}, {Value: text}}}, {Headers: []sink.Header{{Name: string(text)}, {}}}} {
				if got := hasOnlyASCIIMetadata(sink.NewSlab(*m).At(0)); got != (at < 0) {
					t.Errorf("message %d with %q: ASCII is %t", i, text, got)
				}
			}
		}
	}
}
