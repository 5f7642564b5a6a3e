package kafka

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/binlogmq/binlogmq/sink"
)

func TestTheOnlyConfiguredBrokerIsGone(t *testing.T) {
	cl := fakeCluster(t, kfake.NumBrokers(3), kfake.SeedTopics(1, AtLeastOnce, Sequenced, Transactional))
	o, ctx := Options{Brokers: cl.ListenAddrs()[:1], ShareBrokers: true}, ctxFor(t, patience)
	must(t, newSequenced(t, o, nil, sink.Same).Close(ctx))
	must(t, cl.RemoveNode(0))

	for topic, s := range map[string]*Sink{
		AtLeastOnce:   newSink(t, o),
		Sequenced:     newSequenced(t, o, nil, sink.Same),
		Transactional: newTransactional(t, o, nil, sink.Same),
	} {
		publishAll(t, s, numbered(nil, topic, 1, 0, 10))
	}

	comparison := newSink(t, o)
	if n, err := countRecords(ctx, comparison, Sequenced); n != 10 || err != nil {
		t.Errorf("a scan found %d records: %v", n, err)
	}
	found := comparison.Check(ctx, Sequenced)
	isWarning := func(f sink.Finding) bool {
		return f.Location == "broker "+o.Brokers[0] && f.Severity == sink.SeverityWarning
	}
	if !slices.ContainsFunc(found, isWarning) {
		t.Errorf("the check of a reload does not merely warn of the broker: %+v", found)
	}
}
