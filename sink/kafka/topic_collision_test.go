package kafka

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

func TestCollidingTopicIsNotRetried(t *testing.T) {
	cl := fakeCluster(t, kfake.NumBrokers(1))
	s := newSink(t, Options{Brokers: cl.ListenAddrs(), Topics: config.KafkaTopics{Create: new(true)}})
	if _, err := s.Partitions(ctxFor(t, patience), "crm.eu_orders"); err != nil {
		t.Fatal(err)
	}
	_, err := s.Partitions(ctxFor(t, patience), "crm_eu.orders")
	var final interface{ Permanent() bool }
	if errcode.Of(err) != errcode.KafkaTopicName || !errors.As(err, &final) || !final.Permanent() {
		t.Error(err)
	}
}
