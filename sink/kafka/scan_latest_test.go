package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/binlogmq/binlogmq/sink"
)

func TestScanOfTheLatestMessagesSkipsTheRest(t *testing.T) {
	brokers := fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "shop")).ListenAddrs()
	other, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.DefaultProduceTopic("shop"))
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	var records []*kgo.Record
	for range 3 * latestOffsets {
		records = append(records, kgo.StringRecord("row"))
	}
	ctx := ctxFor(t, patience)
	if err := other.ProduceSync(ctx, records...).FirstErr(); err != nil {
		t.Fatal(err)
	}

	visited := 0
	err = newSink(t, at(brokers)).Scan(ctx, &sink.ScanCursor{Topic: "shop", Latest: true}, func(m *sink.Record) error {
		visited++
		if m.FromSink || m.Offset < 2*latestOffsets {
			t.Errorf("got %+v", m)
		}
		return nil
	})
	if err != nil || visited != latestOffsets {
		t.Errorf("visited %d messages, want %d: %v", visited, latestOffsets, err)
	}
}
