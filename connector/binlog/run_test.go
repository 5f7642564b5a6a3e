package binlog

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"testing"
	"testing/iotest"
)

// compareFraming reads a dump in runs, and byte by byte, which never buffers a run.
func compareFraming(t *testing.T, dump []byte) {
	t.Helper()
	got, gotErr := readAll(bytes.NewReader(dump))
	want, wantErr := readAll(iotest.OneByteReader(bytes.NewReader(dump)))
	if !reflect.DeepEqual(got, want) || gotErr.Error() != wantErr.Error() {
		t.Fatalf("in runs: %d events, %v; one by one: %d events, %v", len(got), gotErr, len(want), wantErr)
	}
}

func TestRunsEqualSingleEvents(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		b := newBuilder()
		b.seq = byte(random.Uint32())
		b.format("binlog.000001")
		for range random.IntN(30) {
			if random.IntN(15) == 0 {
				algorithm := byte(random.IntN(2))
				b.sum = random.IntN(2) == 0
				b.add(TypeRotate, FlagArtificial, rotateBody("binlog.000002", 4))
				b.sum = true
				b.add(TypeFormatDescription, 0, formatBody("8.0.33", algorithm))
				b.sum = algorithm == checksumCRC32
			}
			b.add(TypeRowsQuery, 0, bytes.Repeat([]byte{byte(random.Uint32())}, random.IntN(80)))
		}
		for range random.IntN(3) {
			b.out[random.IntN(len(b.out))] ^= 1 << random.IntN(8)
		}
		compareFraming(t, b.out[:len(b.out)-random.IntN(3)])
	}
}

func TestOneChecksumVerifiesARun(t *testing.T) {
	b := newBuilder()
	b.format("binlog.000001")
	for xid := range uint64(3) {
		b.add(TypeXID, 0, xidBody(xid))
	}
	s := NewStream(bytes.NewReader(b.out))
	for range 3 {
		if _, err := s.Next(); err != nil {
			t.Fatal(err)
		}
	}
	if !s.run.intact || s.br.Buffered() > 0 || !s.Ready() {
		t.Errorf("intact: %t, bytes outside the run: %d, ready: %t", s.run.intact, s.br.Buffered(), s.Ready())
	}
}
