package kafka

import (
	"fmt"
	"strings"
	"testing"

	"github.com/segmentio/kafka-go/protocol/metadata"
	"github.com/twmb/franz-go/pkg/kfake"
)

// No min.insync.replicas suits two replicas, so advice that only changes the setting leads in a circle.
func TestCheckAdvisesAThirdReplica(t *testing.T) {
	cl := fakeCluster(t, kfake.NumBrokers(3))
	for _, minISR := range []string{"1", "2"} {
		if err := cl.CreateTopic("t"+minISR, 1, map[string]string{configMinISR: minISR}); err != nil {
			t.Fatal(err)
		}
	}
	s := newSink(t, at(cl.ListenAddrs()))
	for _, c := range []struct {
		brokers, replicas, minISR int32
		want, unwanted            string
	}{
		{2, 2, 1, "2 of the 3 brokers", configMinISR + "="},
		{2, 2, 2, "2 of the 3 brokers", configMinISR + "="},
		{3, 2, 1, "replicas.json\nkafka-configs.sh", configMinISR + "=1"},
		{3, 2, 2, `"replicas":[0,1,2]`, configMinISR + "="},
		{3, 3, 1, configMinISR + "=2", "replicas.json"},
		{3, 3, 2, "", configMinISR}, // where all of the advice leads
	} {
		res := new(metadata.Response)
		var nodes []int32
		for id := range c.brokers {
			res.Brokers = append(res.Brokers, metadata.ResponseBroker{NodeID: id})
			nodes = append(nodes, id)
		}
		partition := metadata.ResponsePartition{ReplicaNodes: nodes[:c.replicas], IsrNodes: nodes[:c.replicas]}
		k := &checker{Sink: s, ctx: ctxFor(t, patience)}
		k.topic(res, &metadata.ResponseTopic{Name: fmt.Sprint("t", c.minISR), Partitions: []metadata.ResponsePartition{partition}, TopicAuthorizedOperations: operationsUnknown})
		if found := fmt.Sprint(k.found); !strings.Contains(found, c.want) || strings.Contains(found, c.unwanted) {
			t.Errorf("%+v: %s", c, found)
		}
	}
}
