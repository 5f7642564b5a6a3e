package kafka

import "testing"

func FuzzFetch(f *testing.F) {
	c := mustCompressor(f, "none", 0)
	raw, _, err := appendBatch(nil, batchParams{producerID: 4}, entriesOf(sampleMessages), c, nil)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(raw)
	f.Add(append(raw, raw[:70]...))
	f.Fuzz(func(t *testing.T, data []byte) {
		(&partitionLog{topic: "shop"}).parseFetch(data) //nolint:errcheck // must not panic
		batches, err := parseBatches(data)
		if err != nil {
			return
		}
		for _, b := range batches {
			if b.raw != nil && b.raw[batchAttrAt+1]&7 == 0 {
				_ = eachRecord(b.raw, func(r record) error { // must not panic
					_, err := r.appendHeaders(nil)
					return err
				})
			}
		}
	})
}
