package wire

import (
	"bytes"
	"syscall"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/internal/queue"
)

// BenchmarkEntries encodes messages of canal-json's usual size and composes their entries, with a
// thousand of them in flight.
func BenchmarkEntries(b *testing.B) {
	src := &sink.Message{Key: []byte(`{"id":"12345678"}`), Value: bytes.Repeat([]byte("x"), 1075), Time: 1_700_000_000_000,
		Headers: []sink.Header{{Name: "seq", Value: []byte("123456789012")}, {Name: "gtid", Value: bytes.Repeat([]byte("0"), 40)}, {Name: "row", Value: []byte("4711")}}}
	ref := sink.NewSlab(*src).At(0)
	var w composer
	var onWay queue.Queue[Message]
	p := &Producer{fixedFields: appendText(nil, 1, "default/bench/out")}
	cpu := cpuTime()
	n := 0
	b.ReportAllocs()
	for b.Loop() {
		n++
		m := Message{ID: int64(n) << 10, Source: ref, Size: Size(ref, int64(n)<<10)}
		m.Size = m.batchedSize()
		onWay.Push(m)
		if onWay.Len() < 1000 {
			continue
		}
		one := []Message{onWay.Pop()}
		if len(w.buf) >= writeBytes {
			w.buf = w.buf[:0]
		}
		if _, err := w.entry(p, 1, one, 1_700_000_000_000, defaultMaxMessage); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric((cpuTime()-cpu).Seconds()/float64(n)*1e6, "cpu-s/1M")
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		panic(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
