package kafka

import (
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// smallTopic returns a cluster whose topic "shop" takes 5000 bytes.
func smallTopic(t *testing.T) *kfake.Cluster {
	cl := fakeCluster(t, kfake.NumBrokers(1))
	if err := cl.CreateTopic("shop", 1, map[string]string{"max.message.bytes": "5000"}); err != nil {
		t.Fatal(err)
	}
	return cl
}

// publishLarge sends ten messages, of which number 6 has a value, and returns its outcome.
func publishLarge(t *testing.T, cl *kfake.Cluster, delivery string, value []byte) error {
	o := Options{Brokers: cl.ListenAddrs(), GzipLarge: true}
	var s *Sink
	switch delivery {
	case Sequenced:
		s = newSequenced(t, o, nil, sink.Same)
	case Transactional:
		s = newTransactional(t, o, nil, sink.Same)
	default:
		s = newSink(t, o)
	}
	ctx := ctxFor(t, patience)
	if _, err := s.Partitions(ctx, "shop"); err != nil {
		t.Fatal(err)
	}
	var f fates
	msgs := numbered(&f, "shop", 1, 0, 10)
	msgs[6].Value = value
	_, _ = s.Publish(ctx, sink.NewSlab(msgs...)) // it fails if the large one has failed by now
	if err := s.Flush(ctx); err != nil {
		t.Fatal(err)
	}
	return f.of[6]
}

func TestOnlyALargeMessageGetsGzip(t *testing.T) {
	for _, delivery := range []string{AtLeastOnce, Sequenced, Transactional} {
		for _, limit := range []string{"known", "unknown"} {
			t.Run(delivery+", limit "+limit, func(t *testing.T) {
				t.Parallel()
				cl := smallTopic(t)
				if limit == "unknown" {
					cl.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Err: kerr.TopicAuthorizationFailed, Count: -1})
				}
				large := []byte(strings.Repeat("text ", 2000))
				if err := publishLarge(t, cl, delivery, large); err != nil {
					t.Fatal(err)
				}
				var codecs []uint8
				records := readAll(t, cl.ListenAddrs(), "shop", 10, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
				for _, r := range records {
					codecs = append(codecs, r.Attrs.CompressionType())
				}
				if !slices.Equal(codecs, []uint8{6: 1, 9: 0}) || !slices.Equal(records[6].Value, large) {
					t.Errorf("the records have the codecs %d, and number 6 has %d bytes", codecs, len(records[6].Value))
				}
			})
		}
	}
}

func TestMessageThatGzipCannotSaveIsTooLarge(t *testing.T) {
	t.Run("random bytes", func(t *testing.T) {
		noise := make([]byte, 6000)
		rand.Read(noise)
		if err := publishLarge(t, smallTopic(t), Sequenced, noise); !errors.Is(err, ErrRecordTooLarge) {
			t.Errorf("error %v", err)
		}
	})
	// The last is the answer for a topic with compression.type=uncompressed.
	for _, refusal := range []*kerr.Error{kerr.UnsupportedForMessageFormat, kerr.UnsupportedCompressionType, kerr.MessageTooLarge} {
		t.Run(refusal.Message, func(t *testing.T) {
			cl := smallTopic(t)
			cl.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: refusal, Count: -1, When: func(r kmsg.Request) bool {
				batch := r.(*kmsg.ProduceRequest).Topics[0].Partitions[0].Records
				return batch[wire.BatchAttrAt+1]&7 != 0
			}})
			err := publishLarge(t, cl, Sequenced, make([]byte, 6000))
			if !errors.Is(err, ErrRecordTooLarge) || !strings.Contains(err.Error(), "max.message.bytes is 5000") {
				t.Errorf("error %v", err)
			}
		})
	}
}
