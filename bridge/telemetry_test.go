package bridge

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"go.opentelemetry.io/otel/attribute"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/binlogmq/binlogmq/meta"
)

func TestEachMessageLeadsToOneSpan(t *testing.T) {
	h := randomHistory(t, rand.New(rand.NewPCG(1, 1)), 30)
	s, spans := newFaultSink(1, 0), tracetest.NewSpanRecorder()
	began := time.Now()
	r := start(t, h, &meta.Memory{}, s, 0, func(o *Options) {
		o.BatchEvents = 3
		o.Tracer = sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans)).Tracer("test")
	})
	r.wait(h.ord)
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(context.Background()); err != nil {
		t.Fatal(err)
	}
	batches := map[int64]int{} // by sequence
	for _, span := range spans.Ended() {
		attributes := attribute.NewSet(span.Attributes()...)
		first, found := attributes.Value("binlogmq.batch.first_seq")
		last, _ := attributes.Value("binlogmq.batch.last_seq")
		age, _ := attributes.Value("binlogmq.batch.age_seconds")
		if !found {
			continue
		}
		for seq := first.AsInt64(); seq <= last.AsInt64(); seq++ {
			batches[seq]++
		}
		// The changes are from the first minutes of 1970.
		if seconds := int64(age.AsFloat64()); seconds < began.Unix()-600 || seconds > time.Now().Unix() {
			t.Errorf("a batch is %d seconds old", seconds)
		}
	}
	for _, m := range s.log {
		if batches[m.seq] != 1 {
			t.Errorf("sequence %d is in %d batches", m.seq, batches[m.seq])
		}
	}
	if len(s.log) == 0 || int64(len(batches)) != h.ord {
		t.Errorf("the spans have %d of %d sequences, for %d messages", len(batches), h.ord, len(s.log))
	}
}
