package kafka

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"
)

const (
	goldenIdentity = "07636c7573746572" + "0470726f64" + "0473686f70" + "066f7264657273" + "808080808020" + "03"
	goldenV1       = "01" + goldenIdentity + "02" +
		"056170706c65" + "01" + "ac020e" + // 300 messages, the first at offset 7
		"057a65627261" + "02" + "0000" + "01e50f" // 1 message, shared
	goldenV2 = "02" + goldenIdentity + "09" + "02" +
		"056170706c65" + "01" + "ac020e02" + // idle
		"057a65627261" + "02" + "05090805" + "01e40f05" // recreated; shared and recovering
)

func unhex(t testing.TB, s string) []byte {
	b, err := hex.DecodeString(s)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestStateGolden(t *testing.T) {
	want := sequencedState{producerIdentity{"cluster", "prod", "shop", "orders", 1 << 40, 3}, 9, []*topicState{
		{"apple", []partitionState{{acked: 300, stored: 300, lag: 7, storedLag: 7, idle: true}}},
		{"zebra", []partitionState{
			{acked: 5, stored: 5, base: 5, lag: -5, storedLag: -5},
			{acked: 1, stored: 1, lag: 1010, storedLag: 1010, shared: true, recovering: true},
		}},
	}}
	if got := hex.EncodeToString(want.encode(nil)); got != goldenV2 {
		t.Errorf("state %s\nwant  %s", got, goldenV2)
	}
	if got, err := parseState(unhex(t, goldenV2)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("parsed %+v, %v", got, err)
	}
	for _, raw := range [][]byte{unhex(t, goldenV1), unhex(t, goldenV2)} {
		for n := range raw {
			if _, err := parseState(raw[:n]); err == nil {
				t.Errorf("accepted the first %d bytes", n)
			}
		}
		if _, err := parseState(append(raw, 0)); err == nil {
			t.Error("accepted a trailing byte")
		}
	}
}

func TestVersion1StateMigrates(t *testing.T) {
	for _, drained := range []bool{false, true} {
		old, err := parseState(unhex(t, goldenV1))
		if err != nil {
			t.Fatal(err)
		}
		old.resume(drained, true, time.Now())
		s, err := parseState(old.encode(nil))
		if err != nil || s.id != (producerIdentity{"cluster", "prod", "shop", "orders", 1 << 40, 3}) {
			t.Fatal(s.id, err)
		}
		want := partitionState{acked: 1, stored: 1, lag: 1010, storedLag: 1010, shared: true, idle: drained, recovering: !drained}
		if got := s.topics[1].partitions[1]; !reflect.DeepEqual(got, want) {
			t.Errorf("drained %t: %+v", drained, got)
		}
	}
}

func FuzzParseState(f *testing.F) {
	f.Add(unhex(f, goldenV1))
	f.Add(unhex(f, goldenV2))
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := parseState(data)
		if err != nil {
			return
		}
		if again, err := parseState(s.encode(nil)); err != nil || !reflect.DeepEqual(again, s) {
			t.Fatalf("%x becomes %x: %v", data, s.encode(nil), err)
		}
	})
}

// I2: at any mark the tracker's counters are those of exactly the messages before it.
func TestTrackerCountsTheAcknowledgedPrefix(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	b := &sequenceTracker{}
	b.begin(sequencedState{})
	const lanes = 7
	a := b.open("t", make([]partitionState, lanes))
	var order []int // lane of each message
	type at struct {
		mark  int64
		total int
	}
	var marks []at
	done := 0
	for range 2000 {
		switch rnd.IntN(4) {
		case 0, 1:
			var runs []run
			for range rnd.IntN(5) {
				l, n := rnd.IntN(lanes), 1+rnd.IntN(4)
				runs = append(runs, run{&a.partitions[l], int64(n)})
				for range n {
					order = append(order, l)
				}
			}
			b.publish(runs)
			marks = append(marks, at{b.mark(), len(order)})
		case 2:
			if len(marks) > 0 {
				b.acknowledge(marks[0].mark)
				done = marks[0].total
				marks = marks[1:]
			}
		case 3:
			if rnd.IntN(10) == 0 { // a new session: what is not acknowledged is published again
				b.restart()
				order, marks = order[:done], nil
			}
		}
		var want [lanes]int64
		for _, l := range order[:done] {
			want[l]++
		}
		for l := range want {
			if a.partitions[l].acked != want[l] {
				t.Fatalf("lane %d has %d, want %d", l, a.partitions[l].acked, want[l])
			}
		}
		if got, want := b.append(nil), b.encode(nil); string(got) != string(want) {
			t.Fatalf("the saved state is %x, want %x", got, want)
		}
	}
}

// encode is sequenceTracker.append without its cache.
func (s *sequencedState) encode(dst []byte) []byte {
	dst = s.encodeHeader(dst)
	for _, t := range s.topics {
		dst = t.encode(dst)
	}
	return dst
}

func BenchmarkState(b *testing.B) {
	for _, n := range []int{100, 10_000, 100_000} {
		bk := &sequenceTracker{}
		bk.begin(sequencedState{})
		const parts = 100
		for i := range n / parts {
			a := bk.open(fmt.Sprintf("shop.table_%04d", i), make([]partitionState, parts))
			for j := range a.partitions {
				a.partitions[j].acked, a.partitions[j].lag = int64(i*1000+j*37), int64(j)
			}
		}
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			var buf []byte
			for b.Loop() {
				buf = bk.append(buf[:0])
			}
			b.ReportMetric(float64(len(buf)), "bytes")
		})
	}
}
