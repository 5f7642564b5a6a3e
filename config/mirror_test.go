package config

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

const (
	onKafka  = "kafka: {brokers: a}, "
	onPulsar = "pulsar: {url: 'pulsar://a:1', admin_url: 'http://a:2'}, "
)

func parseMirror(destination, sink string) (*Config, error) {
	return Parse([]byte("destinations: [{name: shop, source: {address: a, user: u}, "+destination+
		" sinks: [{name: m, mirror: true, "+sink+"}, {name: other, mirror: false, "+onKafka+"}]}]"), env(nil))
}

// mirrorConfig also checks that resolving again changes nothing.
func mirrorConfig(t *testing.T, destination, sink string) *Config {
	t.Helper()
	c, err := parseMirror(destination, sink)
	if err != nil {
		t.Fatal(err)
	}
	if again, err := c.Resolve(); err != nil || !reflect.DeepEqual(c, again) {
		t.Fatalf("%s: resolving again changed the result: %v", sink, err)
	}
	return c
}

func mirrorFeatures(s *Sink) string {
	var names []string
	add := func(name string, on bool) {
		if on {
			names = append(names, name)
		}
	}
	add("compact", s.Kafka != nil && s.Kafka.Topics.Configs["cleanup.policy"] == "compact" || s.Pulsar != nil && s.Pulsar.Topics.Compact)
	add("recreate", s.Kafka != nil && s.Kafka.Topics.Recreate)
	add("tombstones", *s.Tombstones)
	add("repair", s.AutoRepair != nil)
	add("alter", s.AutoRepair != nil && s.AutoRepair.AfterAlter)
	return strings.Join(names, " ")
}

func TestMirrorDefaults(t *testing.T) {
	const all = "compact recreate tombstones repair alter"
	for _, test := range []struct {
		sink, want string
		warnings   int
	}{
		{onKafka, all, 0},
		{onKafka + "codec: canal-protobuf", all, 0},
		{onKafka + "codec: maxwell", all, 0},
		{onKafka + "codec: debezium", all, 0},
		{onKafka + "codec: flat", all, 0},
		{onKafka + "codec: flat, flat: {deletes: flag}", all, 0},
		{onKafka + "codec: flat, flat: {deletes: drop}", "compact recreate repair alter", 1},
		{onKafka + "codec: debezium, debezium: {unwrap: true}", all, 0},
		{onKafka + "codec: debezium, compatibility: debezium, debezium: {unwrap: true}", "compact recreate repair alter", 0}, // check warns
		{onKafka + "key: none", all, 1},
		{onKafka + "tombstones: false", "compact recreate repair alter", 0},
		{onKafka + "auto_repair: true", all, 0},
		{onKafka + "auto_repair: {delay: 1s}", all, 0},
		{onKafka + "auto_repair: {after_alter: null}", all, 0},
		{onKafka + "auto_repair: {after_alter: false}", "compact recreate tombstones repair", 0},
		{onKafka + "<<: {auto_repair: false}", "compact recreate tombstones", 1},
		{"kafka: {brokers: a, topics: {configs: {segment.ms: 1000}}}", all, 0},
		{"kafka: {brokers: a, topics: {recreate: false, configs: {cleanup.policy: delete}}}", "tombstones repair alter", 0},
		{"kafka: {brokers: a, topics: {create: false}}", "tombstones repair alter", 0},
		{onPulsar + "codec: avro", "compact tombstones repair alter", 0},
		{"pulsar: {url: 'pulsar://a:1', topics: {compact: false}}", "tombstones repair alter", 0},
	} {
		c := mirrorConfig(t, "", test.sink)
		sinks := c.Destinations[0].Sinks
		if got := mirrorFeatures(&sinks[0]); got != test.want || len(c.Warnings()) != test.warnings {
			t.Errorf("%s: got %q, want %q; warnings: %v", test.sink, got, test.want, c.Warnings())
		}
		if got := mirrorFeatures(&sinks[1]); got != "" {
			t.Errorf("%s: the other sink got %s", test.sink, got)
		}
	}
}

func TestMirrorNeedsACompactingBroker(t *testing.T) {
	for sink, want := range map[string]string{
		"file: {path: out}":             "mirror: needs kafka or pulsar",
		"pulsar: {url: 'pulsar://a:1'}": "mirror: needs pulsar.admin_url",
	} {
		if _, err := parseMirror("", sink); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", sink, err, want)
		}
	}
}

func TestMirrorStartsWithSnapshot(t *testing.T) {
	for start, want := range map[string][2]bool{"": {true, false}, "start: latest,": {}, "start: earliest,": {}, "start: snapshot,": {true, true}} {
		d := &mirrorConfig(t, start, onKafka).Destinations[0]
		if got := [2]bool{d.StartsWithSnapshot(&d.Sinks[0]), d.StartsWithSnapshot(&d.Sinks[1])}; got != want {
			t.Errorf("%q: got %v for the mirror and the other sink, want %v", start, got, want)
		}
	}
}

func TestMirrorLeavesOutToolCopies(t *testing.T) {
	for _, test := range []struct{ destination, sink, taken, omitted string }{
		{"", "", "a.t a.t_new a.t_old a._new a._t a._t_NEW a._t_news", "a._t_new a.__t_new a._t_old a._t_gho a._t_ghc a._t_20260101120000_del"},
		{"", "tables: [a.*]", "a.t", "b.t a._t_new"},
		{"", "tables: [a._t_new, a.*]", "a.t a._t_new", "a._u_new"},
		{"tables: [a.*, a._t_new],", "", "a.t a._t_new", "a._u_new"},
		{"tables: [a.*, a._t_new],", "tables: ['!a._*']", "a.t", "a._t_new"},
		{"tables: [a.*, mysql.user],", "", "a.t mysql.user", "a._t_new"},
		{"tables: [a.*, mysql.user],", "tables: [a.*]", "a.t", "mysql.user"},
	} {
		patterns := mirrorConfig(t, test.destination, onKafka+test.sink).Destinations[0].Sinks[0].Tables
		filter, err := tablefilter.New(patterns)
		if err != nil {
			t.Fatal(err)
		}
		for want, names := range map[bool]string{true: test.taken, false: test.omitted} {
			for name := range strings.FieldsSeq(names) {
				if schema, table, _ := strings.Cut(name, "."); filter.Match(schema, table) != want {
					t.Errorf("%q takes %s: %t", patterns, name, !want)
				}
			}
		}
	}
}

func TestTimestampDefaultsNeedAfterAlter(t *testing.T) {
	const sink = onKafka + "codec: debezium, debezium: {timestamp_defaults: true}, "
	mirrorConfig(t, "", sink)
	for _, repair := range []string{"false", "{after_alter: false}"} {
		if _, err := parseMirror("", sink+"auto_repair: "+repair); err == nil || !strings.Contains(err.Error(), "needs auto_repair.after_alter") {
			t.Errorf("auto_repair: %s: %v", repair, err)
		}
	}
}

func TestPortableSchemasNeedSchemasAndRepairs(t *testing.T) {
	const sink = onKafka + "codec: debezium, debezium: {portable_schemas: true"
	mirrorConfig(t, "", sink+"}")
	for _, rest := range []string{"}, auto_repair: false", "}, compatibility: debezium", ", schemas.enable: false}", ", key.converter: string}"} {
		if _, err := parseMirror("", sink+rest); err == nil || !strings.Contains(err.Error(), "debezium.portable_schemas") {
			t.Errorf("%s: %v", rest, err)
		}
	}
}

func TestTimeFormats(t *testing.T) {
	const sink = onKafka + "codec: debezium, time_zone: Asia/Tokyo, debezium: {time_formats: "
	if _, err := parseMirror("", sink+"{timestamp: HHmm}}"); err != nil {
		t.Error(err)
	}
	for formats, want := range map[string]string{
		"{datetime: HHmm}}":  "time_zone: must be UTC",
		"{timestamp: YYYY}}": `time_formats.timestamp: "YYYY" is not supported`,
	} {
		if _, err := parseMirror("", sink+formats); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", formats, err, want)
		}
	}
}

func TestOnlyAMirrorHasAnErasureDeadline(t *testing.T) {
	for key, want := range map[string]time.Duration{"": 7 * 24 * time.Hour, "erase_within: 3d": 72 * time.Hour, "erase_within: 0": 0} {
		sinks := mirrorConfig(t, "", onKafka+key).Destinations[0].Sinks
		if got := sinks[0].ErasureDeadline(); got != want || sinks[1].ErasureDeadline() != 0 {
			t.Errorf("%q: the deadlines are %v and %v", key, got, sinks[1].ErasureDeadline())
		}
	}
	_, err := Parse([]byte("destinations: [{source: {address: a, user: u}, name: d, sinks: [{"+onKafka+"erase_within: 3d}]}]"), env(nil))
	if err == nil || !strings.Contains(err.Error(), "erase_within: needs a mirror") {
		t.Errorf("a deadline that nothing enforces: %v", err)
	}
}
