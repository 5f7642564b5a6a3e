package wire

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func sampleResponse(version int16) []byte {
	r := kmsg.NewPtrProduceResponse()
	r.Version = version
	for _, topic := range []string{"a", "shop.orders"} {
		t := kmsg.NewProduceResponseTopic()
		t.Topic = topic
		for p := range int32(3) {
			tp := kmsg.NewProduceResponseTopicPartition()
			tp.Partition, tp.ErrorCode, tp.BaseOffset, tp.LogAppendTime, tp.LogStartOffset = p, int16(p)*5, 1<<40+int64(p), -1, 7
			if p == 2 {
				e := kmsg.NewProduceResponseTopicPartitionErrorRecord()
				e.RelativeOffset, e.ErrorMessage = 3, new("record 3")
				tp.ErrorRecords = append(tp.ErrorRecords, e)
			}
			if p == 1 {
				tp.ErrorMessage = new("whole batch")
			}
			t.Partitions = append(t.Partitions, tp)
		}
		r.Topics = append(r.Topics, t)
	}
	return r.AppendTo(nil)
}

func TestParseProduce(t *testing.T) {
	for v := int16(MinProduceVersion); v <= MaxProduceVersion; v++ {
		b := sampleResponse(v)
		n := 0
		err := ParseProduce(b, v, func(p ProduceResult) error {
			topic := []string{"a", "shop.orders"}[n/3]
			want := ""
			if v >= 8 {
				want = []string{"", "whole batch", "record 3"}[n%3]
			}
			if string(p.Topic) != topic || p.Partition != int32(n%3) || p.Code != int16(n%3)*5 || p.Offset != 1<<40+int64(n%3) || string(p.Message) != want {
				t.Errorf("v%d partition %d: %+v", v, n, p)
			}
			n++
			return nil
		})
		if err != nil || n != 6 {
			t.Fatalf("v%d: %d partitions, %v", v, n, err)
		}
		for cut := range b {
			if err := ParseProduce(b[:cut], v, func(ProduceResult) error { return nil }); !errors.Is(err, errShortResponse) {
				t.Fatalf("v%d cut at %d of %d: %v", v, cut, len(b), err)
			}
		}
	}
	if ParseProduce(nil, 9, nil) == nil || ParseProduce(nil, 2, nil) == nil {
		t.Error("unknown versions are taken")
	}
}

func FuzzParseProduce(f *testing.F) {
	for v := int16(MinProduceVersion); v <= MaxProduceVersion; v++ {
		f.Add(v, sampleResponse(v))
	}
	f.Fuzz(func(t *testing.T, v int16, b []byte) {
		n := 0
		_ = ParseProduce(b, v, func(ProduceResult) error { n++; return nil })
		if n > len(b)/22 {
			t.Fatalf("%d partitions from %d bytes", n, len(b))
		}
	})
}

func TestParseProduceAllocatesNothing(t *testing.T) {
	response := sampleResponse(MaxProduceVersion)
	allocations := testing.AllocsPerRun(100, func() {
		if err := ParseProduce(response, MaxProduceVersion, func(ProduceResult) error { return nil }); err != nil {
			t.Fatal(err)
		}
	})
	if allocations != 0 {
		t.Errorf("%v allocations per response", allocations)
	}
}
