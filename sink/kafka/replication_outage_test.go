package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

func TestReplicasWhileBrokersAreDown(t *testing.T) {
	const waits = 0
	for name, c := range map[string]struct {
		running        int
		accepted       int16 // the highest factor that the controller accepts
		markerReplicas []int32
		want           int16
	}{
		"KRaft with one of three":     {running: 1, accepted: 3, want: 3},
		"ZooKeeper with one of three": {running: 1, accepted: 1, markerReplicas: []int32{0, 1, 2}, want: waits},
		"ZooKeeper with two of three": {running: 2, accepted: 2, markerReplicas: []int32{0, 1, 2}, want: waits},
		"ZooKeeper with one of two":   {running: 1, accepted: 1, markerReplicas: []int32{0, 1}, want: waits},
		"a broker is shutting down":   {running: 3, accepted: 2, want: waits},
		"a cluster of two":            {running: 2, accepted: 2, markerReplicas: []int32{0, 1}, want: 2},
		"a cluster of one":            {running: 1, accepted: 1, markerReplicas: []int32{0}, want: -1},
	} {
		t.Run(name, func(t *testing.T) {
			cl := fakeCluster(t, kfake.NumBrokers(c.running))
			cl.ControlKey(int16(kmsg.CreateTopics), func(r kmsg.Request) (kmsg.Response, error, bool) {
				cl.KeepControl()
				topic := r.(*kmsg.CreateTopicsRequest).Topics[0]
				answer := kmsg.NewCreateTopicsResponseTopic()
				answer.Topic = topic.Topic
				answer.ReplicationFactor = max(topic.ReplicationFactor, 1)
				if topic.ReplicationFactor > c.accepted {
					answer.ErrorCode = kerr.InvalidReplicationFactor.Code
				}
				response := r.ResponseKind().(*kmsg.CreateTopicsResponse)
				response.Topics = append(response.Topics, answer)
				return response, nil, true
			})
			cl.ControlKey(int16(kmsg.Metadata), func(r kmsg.Request) (kmsg.Response, error, bool) {
				cl.KeepControl()
				asksForMarker := len(r.(*kmsg.MetadataRequest).Topics) > 0
				if !asksForMarker || c.markerReplicas == nil {
					return nil, nil, false
				}
				response := r.ResponseKind().(*kmsg.MetadataResponse)
				response.Topics = []kmsg.MetadataResponseTopic{{Topic: new(markerTopic), Partitions: []kmsg.MetadataResponseTopicPartition{{Replicas: c.markerReplicas}}}}
				return response, nil, true
			})

			s, ctx := newSink(t, at(cl.ListenAddrs())), ctxFor(t, patience)
			meta, err := fetchMetadata(ctx, s.admin)
			must(t, err)
			r, err := s.topicAdmin.request(ctx, meta, "shop", 0, false)
			switch {
			case c.want == waits && errcode.Of(err) != errcode.KafkaReplicasUnavailable:
				t.Errorf("got the factor %d instead of a wait: %v", r.asked.factor, err)
			case c.want != waits && (err != nil || r.asked.factor != c.want):
				t.Errorf("got the factor %d, want %d: %v", r.asked.factor, c.want, err)
			}
		})
	}
}
