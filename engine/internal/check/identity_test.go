package check

import (
	"context"
	"fmt"
	"hash/fnv"
	"log/slog"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/sinktest"
)

type markerSink struct {
	sink.Sink
	sinktest.Inert
	read func() string
}

func (m markerSink) ReadMarker(context.Context) (string, error) { return m.read(), nil }

func TestCheckDistinguishesARunningSinkFromARollback(t *testing.T) {
	cfg, err := (&config.Config{Destinations: []config.Destination{{
		Name: "shop", Source: config.Source{Address: []string{"unused:3306"}, User: "u"}, Sinks: []config.Sink{{Name: "out", File: &config.File{Path: "-"}}},
	}}}).Resolve()
	must(t, err)
	d := &state.Destination{Config: &cfg.Destinations[0], Store: new(meta.Memory)}
	save := func(revision int64) {
		st := bridge.NewState(time.Time{})
		st.ID, st.Fingerprint, st.Marked, st.Revision = "id", "f", true, revision
		data, err := st.Encode()
		must(t, err)
		must(t, d.Store.Save(t.Context(), state.SinkID("shop", "out"), &meta.Record{
			Cursor: event.Cursor{Position: event.Position{File: "binlog.000001", Offset: 4}, State: data},
		}))
	}
	for savedMeanwhile, wantErrors := range map[int64]int{1: 1, 2: 0} {
		save(1)
		topic, p := fnv.New64a(), &factory.Publisher{Config: &d.Config.Sinks[0]}
		broker := markerSink{read: func() string {
			save(savedMeanwhile)
			return fmt.Sprintf("id-unique-%08x-0-2", uint32(topic.Sum64()))
		}}
		o, err := factory.BridgeOptions(d.Config, p.Config, struct{ bridge.Client }{}, broker, 0, slog.New(slog.DiscardHandler))
		must(t, err)
		fmt.Fprint(topic, o.Topic+"\x00")
		o.Identity = &bridge.IdentityOptions{DetectRollback: true}
		p.Bridge, err = bridge.New(o)
		must(t, err)
		c := &sinkCheck{checker: &checker{cfg: cfg}, Destination: d, sink: p.Config, publisher: p}
		if c.identity(t.Context()); count(c.findings, SeverityError) != wantErrors {
			t.Errorf("saved revision %d, marker revision 2: %+v", savedMeanwhile, c.findings)
		}
	}
}
