package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/binlogmq/binlogmq/config"
)

// A topic whose settings are unavailable for now must not look as if it kept its messages.
func TestInspectTopicsHandlesEachDescribeError(t *testing.T) {
	codes := map[string]int16{"expiring": 0, "denied": kerr.TopicAuthorizationFailed.Code, "busy": kerr.RequestTimedOut.Code}
	topics := []string{"expiring", "denied", "busy"}
	cluster := fakeCluster(t, kfake.SeedTopics(1, topics...))
	cluster.ControlKey(int16(kmsg.DescribeConfigs), func(request kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		response := request.ResponseKind().(*kmsg.DescribeConfigsResponse)
		for _, r := range request.(*kmsg.DescribeConfigsRequest).Resources {
			answer := kmsg.DescribeConfigsResponseResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName, ErrorCode: codes[r.ResourceName]}
			if answer.ErrorCode == 0 {
				answer.Configs = []kmsg.DescribeConfigsResponseResourceConfig{{Name: configCleanup, Value: new("delete")}, {Name: configRetention, Value: new("1000")}}
			}
			response.Resources = append(response.Resources, answer)
		}
		return response, nil, true
	})
	s := newSink(t, Options{Brokers: cluster.ListenAddrs(), Topics: config.KafkaTopics{Create: new(true), Configs: map[string]string{configCleanup: "compact"}}})
	if compacted := s.CompactedTopics(ctxFor(t, patience), topics); len(compacted) > 0 {
		t.Errorf("%q count as compacted", compacted)
	}
	states, err := clusterView{s}.InspectTopics(ctxFor(t, patience), topics)
	if err != nil {
		t.Fatal(err)
	}
	if states["expiring"].CompactCommand == "" {
		t.Errorf("no command for an expiring topic: %+v", states)
	}
	if state := states["denied"]; !state.Exists || state.CompactCommand != "" {
		t.Errorf("a topic with withheld settings has the state %+v", state)
	}
	if state, reported := states["busy"]; reported {
		t.Errorf("a topic with unavailable settings has the state %+v", state)
	}

	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx := ctxFor(t, patience)
	for _, topic := range topics[1:] {
		if err := client.ProduceSync(ctx, &kgo.Record{Topic: topic}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if _, err := kadm.NewClient(client).DeleteRecords(ctx, kadm.OffsetsList{{Topic: topic, At: 1}}.Offsets()); err != nil {
			t.Fatal(err)
		}
		states, err := clusterView{s}.InspectTopics(ctx, topics)
		if state := states[topic]; state.Start != 1 || !state.PolicyUnknown || state.CompactCommand == "" {
			t.Errorf("after a loss, topic %s has the state %+v (%v)", topic, state, err)
		}
	}
}
