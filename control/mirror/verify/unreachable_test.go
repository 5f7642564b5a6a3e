package verify

import (
	"cmp"
	"context"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/sink"
)

// agingBroker is a worldBroker whose topic has a past.
type agingBroker struct {
	worldBroker
	untrimmed bool
	keeps     time.Duration
}

func (b agingBroker) Scan(ctx context.Context, c *sink.ScanCursor, visit func(*sink.Record) error) error {
	c.Untrimmed, c.Offset = b.untrimmed, 1
	return b.worldBroker.Scan(ctx, c, visit)
}

func (b agingBroker) KeepsKeysFor(context.Context, string) (time.Duration, error) {
	return b.keeps, nil
}

func TestUnreachableKeys(t *testing.T) {
	const mirror, day = "mirror: true", 24 * time.Hour
	a := drift.SinkTable{Sink: "k", Schema: "shop", Table: "a"}
	type inputs = []drift.Input
	cascade := drift.Event{Table: a, Cause: event.DriftCascade}
	attempt := drift.Attempt{Table: a, Began: time.Unix(1, 0), Started: time.Unix(1, 0)}
	proven := drift.Compared{Attempt: attempt}
	expired := drift.Compared{Attempt: attempt, Obstacle: policy.TopicExpires}
	becomesMirror := drift.Configured{Sink: "k", Mirror: true, Digest: "mirror"}
	item, order := rowOf("a", 1, firstValue), rowOf("b", 1, nextValue)
	overwritten := func(w *world) {
		w.publish(phaseEarlier, w.encoder, nil, item, nil)
		w.publish(phaseEarlier, w.encoder, nil, order, nil)
		w.store(order)
	}
	moved := func(w *world) {
		overwritten(w)
		w.publish(phaseEarlier, w.encoder, item, nil, nil)
	}

	for name, c := range map[string]struct {
		settings  string
		onPulsar  bool
		untrimmed bool
		keeps     time.Duration
		drift     inputs
		history   func(*world)
		want      string
	}{
		"Kafka has removed nothing":  {untrimmed: true, drift: inputs{cascade}},
		"Kafka has removed messages": {drift: inputs{cascade}, want: drift.KeysLost},
		"no rows were removed":       {drift: inputs{drift.Event{Table: a, Cause: event.DriftAlter}}},
		"the topic was recreated": {untrimmed: true, want: drift.KeysLost,
			drift: inputs{cascade, drift.Event{Table: a, Cause: event.DriftTopicRecreated}}},
		"a mirror has taken over a trimmed topic": {settings: mirror, keeps: sink.Forever, drift: inputs{cascade}, want: drift.KeysLost},
		"it has filled that topic":                {settings: mirror, keeps: sink.Forever, drift: inputs{proven, cascade}},
		"its topic has lost rows since":           {settings: mirror, keeps: sink.Forever, drift: inputs{proven, expired, cascade}, want: drift.KeysLost},

		"Pulsar has no known retention":          {onPulsar: true, drift: inputs{cascade}, want: drift.KeysLost},
		"the sink is older than the retention":   {onPulsar: true, keeps: day / 2, drift: inputs{cascade}, want: drift.KeysLost},
		"the sink is younger than the retention": {onPulsar: true, keeps: 2 * day, drift: inputs{cascade}},
		"a new mirror on Pulsar":                 {onPulsar: true, settings: mirror, keeps: sink.Forever, drift: inputs{cascade}},
		"a record from before that mirror":       {onPulsar: true, settings: mirror, keeps: sink.Forever, drift: inputs{cascade, becomesMirror}, want: drift.KeysLost},

		"another table has taken the key":        {untrimmed: true, history: overwritten, drift: inputs{cascade}, want: drift.KeysCollide},
		"the row has moved there, with a delete": {untrimmed: true, history: moved, drift: inputs{cascade}},
		"the keys name their tables":             {settings: "codec: maxwell", untrimmed: true, history: overwritten, drift: inputs{cascade}},
		"consumers know only the keys":           {settings: "codec: flat", untrimmed: true, history: overwritten, drift: inputs{cascade}},
	} {
		w := newWorld(t, 1, cmp.Or(c.settings, "codec: canal-json"), "a", "b")
		if c.history != nil {
			c.history(w)
		}
		compared := w.newComparison(usualOptions)
		s := compared.env
		s.broker = agingBroker{worldBroker{world: w}, c.untrimmed, c.keeps}
		w.must(compared.findDifferences(t.Context()))

		s.saved = bridge.NewState(time.Now().Add(-day))
		if c.onPulsar {
			s.sink.Kafka, s.sink.Pulsar = nil, new(config.Pulsar)
		}
		for _, in := range c.drift {
			s.opts.Drift.Apply(in)
		}
		w.outcome(compared)
		if got := compared.topic.tables[0].result.Unreachable; got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
