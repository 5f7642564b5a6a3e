package kafka

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

func entriesOf(msgs []sink.Message) []wire.Entry {
	es := make([]wire.Entry, len(msgs))
	for i := range msgs {
		es[i] = wire.NewEntry(sink.NewSlab(msgs[i]).At(0), msgs[i].Size())
	}
	return es
}

func mustCompressor(t testing.TB, name string) *wire.Compressor {
	t.Helper()
	c, err := wire.NewCompressor(name)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// BenchmarkAppendBatch encodes batches of 2000 messages of 250 B, 16 B key and three headers.
func BenchmarkAppendBatch(b *testing.B) {
	for _, codec := range []string{"none", "snappy", "lz4", "zstd", "gzip"} {
		b.Run(codec, func(b *testing.B) {
			msgs := benchMessages(nil, "t", 1, 2000)
			slab := sink.NewSlab(msgs...)
			c := mustCompressor(b, codec)
			es := make([]wire.Entry, len(msgs))
			var buf, scratch []byte
			var err error
			b.ReportAllocs()
			for b.Loop() {
				for i := range msgs {
					es[i] = wire.NewEntry(slab.At(i), slab.At(i).Size())
				}
				if buf, scratch, err = wire.AppendBatch(buf[:0], wire.BatchParams{}, es, c, scratch); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(len(msgs)), "ns/msg")
			b.ReportMetric(float64(len(buf))/float64(len(msgs)), "B/msg")
		})
	}
}

func benchMessages(o sink.Owner, topic string, parts int32, n int) []sink.Message {
	rnd := rand.New(rand.NewPCG(1, 2))
	rows := make([][]byte, 4001)
	for i := range rows {
		v := fmt.Appendf(nil, `{"id":%d,"name":"customer number %d","city":"Springfield","data":"`, i*7919, i)
		for len(v) < 248 {
			v = append(v, "abcdefghijklmnopqrstuvwxyz0123456789"[rnd.IntN(36)])
		}
		rows[i] = append(v, `"}`...)
	}
	key, gtid, num := []byte("0123456789abcdef"), []byte("3e11fa47:1234567"), []byte("12345678")
	heads := []sink.Header{{Name: "seq", Value: num}, {Name: "gtid", Value: gtid}, {Name: "row", Value: num[:2]}}
	msgs := make([]sink.Message, n)
	for i := range msgs {
		msgs[i] = sink.Message{Topic: topic, Partition: int32(i) % parts, Sequence: int64(i), Key: key, Value: rows[i%len(rows)], Headers: heads, Owner: o}
	}
	return msgs
}
