package codec_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/codec/debezium"
	"github.com/binlogmq/binlogmq/codec/flat"
	"github.com/binlogmq/binlogmq/codec/maxwell"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/test/testenv/configtest"
)

// BenchmarkFormats encodes the keys and values of the 12-column table.
func BenchmarkFormats(b *testing.B) {
	must := func(c codec.Codec, err error) codec.Codec {
		if err != nil {
			b.Fatal(err)
		}
		return c
	}
	formats := []struct {
		name string
		codec.Codec
	}{
		{"maxwell", must(maxwell.New(maxwell.Options{Maxwell: configtest.Sink("").Maxwell}))},
		{"flat", must(flat.New(flat.Options{Flat: configtest.Sink("").Flat}))},
		{"avro", must(debezium.New(debezium.Options{Prefix: "bench", KeyConverter: "avro", Avro: true}))},
		{"avro_flat", must(debezium.New(debezium.Options{Prefix: "bench", KeyConverter: "avro", Unwrap: &config.Unwrap{}, Avro: true}))},
	}
	inserts := codectest.Bench(b)
	// Each update changes one byte of the last column.
	updates, image := *inserts, inserts.Raw[:firstImageLen(b, inserts)]
	updates.Op, updates.Images.Before = event.Update, inserts.Images.After
	updates.Raw = slices.Repeat(slices.Concat(image, image[:len(image)-1], []byte("!")), int(inserts.Rows))
	for _, e := range []*event.Event{inserts, &updates} {
		for _, f := range formats {
			b.Run(e.Op.String()+"/"+f.name, func(b *testing.B) {
				codectest.Benchmark(b, e, func(dst []byte, r *event.Row) ([]byte, error) {
					dst, err := f.AppendKey(dst, r, r.Table.Key)
					if err != nil {
						return nil, err
					}
					return f.AppendRow(dst, r)
				})
			})
		}
	}
}

func firstImageLen(b *testing.B, e *event.Event) int {
	values := codectest.Scan(b, e).After
	last := values[len(values)-1].Raw()
	return bytes.Index(e.Raw, last) + len(last)
}
