package wire

import "testing"

// cuttingLog has one batch at each offset. Like a broker, it sends at least one, and
// fills the answer with the start of the next.
type cuttingLog struct{ batches, batchBytes, transferred int64 }

func (l *cuttingLog) Fetch(offset int64, maxBytes int32) (batches []BatchHeader, _ error) {
	size := min(max(int64(maxBytes), l.batchBytes), (l.batches-offset)*l.batchBytes)
	l.transferred += size
	for i := range size / l.batchBytes {
		batches = append(batches, BatchHeader{Base: offset + i, Raw: []byte{}})
	}
	return batches, nil
}

func (l *cuttingLog) Start() (int64, error) { return 0, nil }
func (l *cuttingLog) HighWatermark() int64  { return l.batches }

func TestReadBatchesTransfersLittleTwice(t *testing.T) {
	log := &cuttingLog{batches: 100, batchBytes: 600 << 10}
	var read int64
	for b, err := range ReadBatches(log, 0, log.batches) {
		if err != nil || b.Base != read {
			t.Fatalf("batch %d: got %+v, %v", read, b, err)
		}
		if read++; read == 1 && log.transferred > log.batchBytes {
			t.Errorf("the first batch took %d bytes", log.transferred)
		}
	}
	if size := log.batches * log.batchBytes; read != log.batches || log.transferred > size*12/10 {
		t.Errorf("read %d batches, and transferred %d bytes for a log of %d", read, log.transferred, size)
	}
}
