package wire

import (
	"bytes"
	"encoding/binary"
	"reflect"
	"testing"

	"github.com/binlogmq/binlogmq/sink"
)

var decodeSample = sink.Message{Key: []byte{0xff, 1}, Schema: keyValueSchema, Value: bytes.Repeat([]byte("value"), 50),
	Headers: []sink.Header{{Name: "seq", Value: []byte("7")}, {Name: "row", Value: []byte("0")}}}

// sampleEntries returns decodeSample in every form that a producer writes.
func sampleEntries(t testing.TB) (entries []Stored) {
	for _, count := range []int{1, 3} {
		for compression := compressNone; compression <= compressSnappy; compression++ {
			p := &Producer{compression: compression}
			p.o.Batching = count > 1
			msgs := make([]Message, count)
			for i := range msgs {
				msgs[i] = queued(int64(i), &decodeSample)
			}
			var w composer
			if _, err := w.entry(p, 1, msgs, 1234, defaultMaxMessage); err != nil {
				t.Fatal(err)
			}
			var e Stored
			if err := e.parse(w.buf[8+binary.BigEndian.Uint32(w.buf[4:]):], new(fields)); err != nil {
				t.Fatal(err)
			}
			entries = append(entries, e)
		}
	}
	return entries
}

func TestDecodeEntries(t *testing.T) {
	var d Decoder
	want := &sink.Record{Key: decodeSample.Key, Value: decodeSample.Value, Headers: decodeSample.Headers, Time: 1234}
	for i, e := range sampleEntries(t) {
		count := 0
		err := d.Decode(&e, func(got *sink.Record) error {
			if count++; !reflect.DeepEqual(got, want) {
				t.Errorf("entry %d: got %+v", i, got)
			}
			return nil
		})
		if err != nil || count != e.Messages {
			t.Errorf("entry %d: %d of %d messages, error %v", i, count, e.Messages, err)
		}
	}
}

func FuzzDecodeEntry(f *testing.F) {
	for _, e := range sampleEntries(f) {
		f.Add(e.Metadata, e.Payload)
	}
	f.Fuzz(func(_ *testing.T, metadata, payload []byte) {
		_ = new(Decoder).Decode(&Stored{Metadata: metadata, Payload: payload}, func(*sink.Record) error { return nil }) // must not panic
	})
}
