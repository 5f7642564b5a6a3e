package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/config"
)

func TestConfigurationIsTheReadmesMirror(t *testing.T) {
	s := settings{MySQL: "127.0.0.1:1", Kafka: "127.0.0.1:2", PulsarURL: "pulsar://127.0.0.1:3", PulsarAdmin: "http://127.0.0.1:4", Admin: "127.0.0.1:5", Dir: "/x"}
	text, err := s.config()
	if err != nil {
		t.Fatal(err)
	}
	cfg, err := config.Parse(text, func(string) (string, bool) { return "", false })
	if err != nil {
		t.Fatal(err)
	}
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	shop := &cfg.Destinations[0]
	for _, sink := range shop.Sinks {
		if !sink.Mirror || !shop.StartsWithSnapshot(&sink) {
			t.Errorf("the sink %s is not a mirror that starts with the existing rows", sink.Name)
		}
		if !strings.Contains(string(readme), "--format "+sink.Codec) {
			t.Errorf("the sink %s writes %s, which the README does not use", sink.Name, sink.Codec)
		}
		broker := "kafka"
		if sink.Pulsar != nil {
			broker = "pulsar"
		}
		if sink.Name != broker {
			t.Errorf("the sink for %s is named %s", broker, sink.Name)
		}
	}
}

// What the demo calls success must not hide a lost, repeated or reordered message.
func TestCompareSeesEveryFault(t *testing.T) {
	h := newHistory()
	for _, s := range []step{{"insert", 1}, {"update", 2}, {"delete", 2}} {
		h.add(rowID{"orders", "7"}, s)
	}
	type message struct{ key, value string }
	change := func(op, id string, version int) message {
		return message{id, fmt.Sprintf(`{"database":"shop","table":"orders","type":%q,"data":{"id":%s,"version":%d}}`, op, id, version)}
	}
	insert, update, remove := change("insert", "7", 1), change("update", "7", 2), change("delete", "7", 2)
	null := message{key: "7"}
	for name, c := range map[string]struct {
		messages []message
		fault    string
	}{
		"all in order":    {[]message{insert, update, remove, null}, ""},
		"lost":            {[]message{insert, remove, null}, "key 7"},
		"repeated":        {[]message{insert, update, update, remove, null}, "key 7"},
		"reordered":       {[]message{update, insert, remove, null}, "key 7"},
		"invented":        {[]message{insert, update, remove, null, change("insert", "8", 1)}, "key 8"},
		"not JSON":        {[]message{insert, update, remove, null, {"7", "{"}}, "shop.orders"},
		"no tombstone":    {[]message{insert, update, remove}, "key 7"},
		"early tombstone": {[]message{insert, update, null, remove}, "key 7"},
		"stray tombstone": {[]message{insert, update, remove, null, {key: "8"}}, "key 8"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newInbox("kafka")
			for _, m := range c.messages {
				b.take("shop.orders", 0, []byte(m.key), []byte(m.value), nil)
			}
			err := b.compare(h)
			if c.fault == "" && err != nil || c.fault != "" && (err == nil || !strings.Contains(err.Error(), c.fault)) {
				t.Errorf("want a fault about %q, got: %v", c.fault, err)
			}
		})
	}
}
