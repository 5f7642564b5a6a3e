package check

import (
	"context"
	"fmt"
	"hash/fnv"
	"log/slog"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

// markerHash returns a field of a marker.
func markerHash(text string) string {
	h := fnv.New64a()
	fmt.Fprint(h, text+"\x00")
	return fmt.Sprintf("%08x", uint32(h.Sum64()))
}

func TestAnotherPipelineIsNotLostState(t *testing.T) {
	cfg, err := config.Parse([]byte(`destinations: [{source: "mysql://u@db", tables: ["crm.*"], sinks: [{file: {path: "-"}}]}]`), nil)
	must(t, err)
	d := &state.Destination{Config: &cfg.Destinations[0], Store: new(meta.Memory)}
	for name, c := range map[string]struct {
		markedTables string
		newTopics    bool
		want         errcode.Code
	}{
		"other tables and topics":       {"shop.*", true, errcode.SinkNameTaken},
		"lost together with an edit":    {"shop.*", false, errcode.SinkStateLost},
		"lost before its first message": {"crm.*", true, errcode.SinkStateLost},
	} {
		var marker string
		p := &factory.Publisher{Config: &d.Config.Sinks[0]}
		broker := markerSink{read: func() string { return marker }}
		o, err := factory.BridgeOptions(d.Config, p.Config, struct{ bridge.Client }{}, broker, 0, slog.New(slog.DiscardHandler))
		must(t, err)
		marker = "id-unique-" + markerHash(o.Topic) + "-" + markerHash(fmt.Sprint("db", []string{c.markedTables}, ""))
		o.Identity = &bridge.IdentityOptions{Source: "db", RenameFix: "add `name: crm`", HasNewTopics: func(context.Context) bool { return c.newTopics }}
		p.Bridge, err = bridge.New(o)
		must(t, err)

		check := &sinkCheck{checker: &checker{cfg: cfg}, Destination: d, sink: p.Config, publisher: p}
		check.identity(t.Context())
		text := fmt.Sprintf("%+v", check.findings)
		taken := c.want == errcode.SinkNameTaken
		if !strings.Contains(text, string(c.want)) || strings.Contains(text, "`name: crm`") != taken || strings.Contains(text, "restore the state") == taken {
			t.Errorf("%s: want %s, got %s", name, c.want, text)
		}
	}
}
