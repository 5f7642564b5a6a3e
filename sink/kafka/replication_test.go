package kafka

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/sink"
)

func TestReplicasOfNewTopics(t *testing.T) {
	const hidden = -1
	for name, c := range map[string]struct {
		brokers       int
		defaultFactor int16
		defaultMinISR string
		forbidsMinISR bool
		topics        config.KafkaTopics

		wantFactor int16
		wantMinISR string
	}{
		"stock settings":      {brokers: 3, defaultFactor: 1, defaultMinISR: "1", wantFactor: 3, wantMinISR: "2"},
		"five brokers":        {brokers: 5, defaultFactor: 1, defaultMinISR: "1", wantFactor: 3, wantMinISR: "2"},
		"two brokers":         {brokers: 2, defaultFactor: 1, defaultMinISR: "1", wantFactor: 2},
		"one broker":          {brokers: 1, defaultFactor: 1, defaultMinISR: "1", wantFactor: -1},
		"hidden defaults":     {brokers: 3, defaultFactor: hidden, wantFactor: 3, wantMinISR: "2"},
		"a default of two":    {brokers: 3, defaultFactor: 2, defaultMinISR: "1", wantFactor: -1},
		"safe defaults":       {brokers: 5, defaultFactor: 5, defaultMinISR: "3", wantFactor: -1},
		"one in-sync replica": {brokers: 3, defaultFactor: 3, defaultMinISR: "1", wantFactor: -1, wantMinISR: "2"},
		"a policy":            {brokers: 3, defaultFactor: 1, defaultMinISR: "1", forbidsMinISR: true, wantFactor: 3},
		"a configured factor": {brokers: 3, defaultFactor: 1, defaultMinISR: "1", topics: config.KafkaTopics{ReplicationFactor: 1}, wantFactor: 1},
		"a configured minimum": {brokers: 3, defaultFactor: 1, defaultMinISR: "1", topics: config.KafkaTopics{Configs: map[string]string{configMinISR: "1"}},
			wantFactor: 3, wantMinISR: "1"},
	} {
		t.Run(name, func(t *testing.T) {
			cl := fakeCluster(t, kfake.NumBrokers(c.brokers))
			created := make(chan kmsg.CreateTopicsRequestTopic, 10)
			minISR := func(topic kmsg.CreateTopicsRequestTopic) string {
				if i := slices.IndexFunc(topic.Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == configMinISR }); i >= 0 {
					return *topic.Configs[i].Value
				}
				return ""
			}
			// kfake has no default.replication.factor, so the test answers the dry runs.
			cl.ControlKey(int16(kmsg.CreateTopics), func(r kmsg.Request) (kmsg.Response, error, bool) {
				cl.KeepControl()
				request := r.(*kmsg.CreateTopicsRequest)
				topic := request.Topics[0]
				if !request.ValidateOnly {
					created <- topic
					return nil, nil, false
				}
				answer := kmsg.NewCreateTopicsResponseTopic()
				answer.Topic = topic.Topic
				switch {
				case int(topic.ReplicationFactor) > c.brokers:
					answer.ErrorCode = kerr.InvalidReplicationFactor.Code
				case c.forbidsMinISR && minISR(topic) != "":
					answer.ErrorCode = kerr.PolicyViolation.Code
				case c.defaultFactor != hidden:
					answer.ReplicationFactor = max(topic.ReplicationFactor, c.defaultFactor)
					answer.Configs = []kmsg.CreateTopicsResponseTopicConfig{{Name: configMinISR, Value: &c.defaultMinISR}}
				}
				response := request.ResponseKind().(*kmsg.CreateTopicsResponse)
				response.Topics = append(response.Topics, answer)
				return response, nil, true
			})

			c.topics.Create = new(true)
			s := newTransactional(t, Options{Brokers: cl.ListenAddrs(), Topics: c.topics}, nil, sink.Same)
			publishAll(t, s, numbered(nil, "shop", 1, 0, 1))
			if err := s.WriteMarker(ctxFor(t, patience), "owner"); err != nil {
				t.Fatal(err)
			}
			for _, want := range []string{s.o.cursorTopic(), "shop", markerTopic} {
				if got := <-created; got.Topic != want || got.ReplicationFactor != c.wantFactor || minISR(got) != c.wantMinISR {
					t.Errorf("%s: created %s with the factor %d and min.insync.replicas %q", want, got.Topic, got.ReplicationFactor, minISR(got))
				}
			}
		})
	}
}
