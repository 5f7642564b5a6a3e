//go:build integration

package pulsar

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
	"github.com/binlogmq/binlogmq/sink/sinktest"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestOnlyReplicatorsAreFenced(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	east, west := testenv.NewPulsarRegions(t)
	observer := open(t, options(east, kinds[1], "observer"))
	replicated := func(t *testing.T) string {
		topic := newTopicName(defaultNamespace, testenv.Name(t)).full
		west.Admin(http.MethodPut, topic+"/subscription/remote", "")
		eventually(t, "the replicator", func() bool { return observer.onlyReplicators(within(t), topic) })
		return topic
	}
	blocked := func(t *testing.T, s *Sink, topic, finding string) {
		if found := fmt.Sprint(s.Check(within(t), topic)); !strings.Contains(found, finding) || strings.Contains(found, "{ error ") {
			t.Errorf("want a warning about %q: %s", finding, found)
		}
		_, err := s.Publish(within(t), sink.NewSlab(sinktest.Messages(sinktest.NewRecorder(nil), topic, 0, 1, 1)...))
		must(t, err)
		shows(t, s, errcode.PulsarFenced.Tag(), "geo-replication", "one way")
	}
	if found := fmt.Sprint(observer.Check(within(t), replicated(t))); !strings.Contains(found, "{ warning  geo-replication is on") {
		t.Errorf("want a warning of the remote backlog: %s", found)
	}
	for _, k := range kinds {
		t.Run(k.name, func(t *testing.T) {
			topic := replicated(t)
			send(t, open(t, options(east, k, k.name)), topic, 1, 10)
			remote := testClient(t, west)
			eventually(t, "the copies", func() bool { return len(read(t, remote, topic)) == 10 })
		})
	}
	t.Run("another producer", func(t *testing.T) {
		topic := replicated(t)
		other, err := observer.marker.client.Open(within(t), wire.ProducerOptions{Topic: topic, Name: "billing"}, make(wire.Outcome, 1))
		must(t, err)
		s := open(t, options(east, kinds[1], "second"))
		blocked(t, s, topic, "billing")
		other.Close()
		must(t, s.Flush(within(t)))
	})
	t.Run("without statistics", func(t *testing.T) {
		o := options(east, kinds[1], "blind")
		o.AdminURL = ""
		blocked(t, open(t, o), replicated(t), "one-way replication")
	})
	t.Run("the lease ends before the fencing", func(t *testing.T) {
		topic := replicated(t)
		o := observer.exclusive(topic)
		var lease error
		o.Owner = func() error {
			defer func() { lease = errors.New("lost") }()
			return lease
		}
		p, err := observer.marker.client.Open(within(t), o, make(wire.Outcome, 1))
		if err == nil {
			p.Close()
			t.Error("a former owner has taken the topic")
		}
	})
}
