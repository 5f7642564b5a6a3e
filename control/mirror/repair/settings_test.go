package repair

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/configkey"
)

// setting is another value of a key.
type setting struct {
	key, value string // without a value, the key cannot be varied alone
	needs      string // other keys
}

// yaml returns the key with its value. Keys in a section may have dots in their names.
func (s setting) yaml() string {
	if section, key, found := strings.Cut(s.key, "."); found {
		return section + ": {" + key + ": " + s.value + "}"
	}
	return s.key + ": " + s.value
}

var sinkSettings = []setting{
	{"codec", "maxwell", ""},
	{"canal_json", "{enum: label}", ""},
	{"canal_protobuf", "{enum: label}", "codec: canal-protobuf"},
	{"maxwell", "{output_nulls: false}", "codec: maxwell"},
	{"debezium", "{decimal.handling.mode: string}", "codec: debezium"},
	{"debezium", "{time_formats: {date: yyyy}}", "codec: debezium"},
	{"flat", "{deletes: flag}", "codec: flat"},
	{"avro", "", ""},
	{"time_zone", "Asia/Tokyo", ""},
	{"key_offsets", "false", "time_zone: Europe/Berlin"},
	{"ddl_definitions", "", ""}, // it is part of the codec's ID
	{"topic", `"other.{table}"`, ""},
	{"key", "table", ""},
	{"key_columns", "[{table: shop.a, columns: [b]}]", ""},
	{"unique_keys", "true", ""},
	{"key_rule", "legacy", ""},
	{"compatibility", "maxwell", "codec: maxwell"},
	{"key_change", "update", ""},
	{"tombstones", "true", ""},
	{"columns", "[{table: shop.a, mask: [b]}]", ""},
	{"routes", "[{table: shop.a, topic: b}]", ""},
	{"partitioning", "[{table: shop.a, by: table}]", ""},
	{"filters", "[{table: shop.a, where: b > 1}]", ""},
	{"mirror", "true", "tombstones: true"},
	{"oversize", "", ""}, // these two void the proofs through oversizeHash
	{"max_message_bytes", "", ""},

	{"tables", "[shop.a, '!shop.B*']", ""},
	{"outbox", "[{table: shop.outbox}]", ""},
	{"ddl_topic", "ddl", ""},
	{"ddl", "all", "ddl_topic: ddl"},
	{"heartbeat", "{interval: 1s}", "codec: debezium"},
	{"transactions", "{empty: true}", "codec: debezium"},
	{"skip_unchanged", "true", ""},
	{"allow_partial_rows", "true", "codec: flat"},
	{"maxwell.output_row_query", "true, row_query_max_length: 9", "codec: maxwell"},
	{"debezium.include.query", "true", "codec: debezium"},
	{"headers", "[seq]", "oversize: stub"},
	{"extra_headers", "{region: eu}", "oversize: stub, max_message_bytes: 64KiB"},
	{"dead_letter_topic", "", ""},
	{"workers", "3", ""},
	{"window", "8MiB", ""},
	{"name", "", ""},
}

var destinationSettings = []setting{
	{"columns", "[{table: shop.a, exclude: [b]}]", ""},
	{"system_versioned", "raw", ""},
	{"snapshot.where", "{shop.a: b > 1}", ""},
	{"name", "", ""},

	{"tables", "[shop.a, '!shop.B*']", ""},
	{"start", "latest", ""},
	{"schema", "log", ""},
	{"ring", "{bytes: 8MiB}", ""},
	{"linger", "7ms", ""},
	{"detach_after", "7m", ""},
	{"on_lost_position", "snapshot", ""}, // these three cause drift when they apply
	{"statement_format", "skip", ""},
	{"on_table_error", "skip", ""},
}

func parse(t *testing.T, destination, sink string) (*config.Config, *config.Destination, *config.Sink) {
	t.Helper()
	const format = `{destinations: [{name: shop, source: {address: "127.0.0.1:3306", user: u}, %s, sinks: [{name: k, kafka: {brokers: "127.0.0.1:9092"}, auto_repair: true, %s}]}]}`
	cfg, err := config.Parse(fmt.Appendf(nil, format, cmp.Or(destination, "ring: {}"), sink), func(string) (string, bool) { return "", false })
	if err != nil {
		t.Fatalf("%s, %s: %v", destination, sink, err)
	}
	return cfg, &cfg.Destinations[0], &cfg.Destinations[0].Sinks[0]
}

func digestOf(t *testing.T, destination, sink string) string {
	t.Helper()
	digest := currentDigest(parse(t, destination, sink))
	if digest == "" {
		t.Fatalf("%s, %s: no digest", destination, sink)
	}
	return digest
}

var destinationKeys = configkey.NewIndex[config.Destination]()

func TestEveryOutputSettingHasASample(t *testing.T) {
	check := func(keys configkey.Index, settings []setting) {
		for path, key := range keys {
			isOutput := key.Effect == configkey.Rows || key.Effect == configkey.Messages
			hasSample := slices.ContainsFunc(settings, func(s setting) bool { return s.key == path })
			if isOutput && !strings.Contains(path, ".") && !hasSample {
				t.Errorf("add a sample value of the key %s, to test its effect", path)
			}
		}
	}
	check(sinkKeys, sinkSettings)
	check(destinationKeys, destinationSettings)
	// A new field would change every digest, unless it is omitted when empty, or digest clears it.
	if fields := reflect.TypeFor[bridge.Recipe]().NumField(); fields != 29 {
		t.Errorf("a recipe has %d fields; unless the new one is saved under the name of its key, decide whether digest must clear it", fields)
	}
}

// A changed digest voids the proofs of a sink.
func TestDigestFollowsTheDeclaredEffects(t *testing.T) {
	check := func(keys configkey.Index, s setting, before, after string) {
		effect := keys[s.key].Effect
		if changes := before != after; effect == "" || changes != (effect == configkey.Rows) {
			t.Errorf("%s has the effect %q, but changes the digest: %v", s.yaml(), effect, changes)
		}
	}
	for _, s := range sinkSettings {
		if s.value != "" {
			check(sinkKeys, s, digestOf(t, "", s.needs), digestOf(t, "", s.yaml()+", "+s.needs))
		}
	}
	for _, s := range destinationSettings {
		if s.value != "" {
			check(destinationKeys, s, digestOf(t, "", "mirror: true"), digestOf(t, s.yaml(), "mirror: true"))
		}
	}
	const hash = "columns: [{table: shop.a, hash: [b], hash_secret: %s}]"
	check(sinkKeys, setting{key: "columns.hash_secret"}, digestOf(t, "", fmt.Sprintf(hash, "one")), digestOf(t, "", fmt.Sprintf(hash, "two")))
}

func TestDigestOmitsSizeLimitsAndExplicitModes(t *testing.T) {
	for _, sink := range []string{
		"oversize: stub",
		"oversize: stub, max_message_bytes: 64KiB",
		"debezium: {bigint.unsigned.handling.mode: long, event.converting.failure.handling.mode: warn}",
	} {
		if digestOf(t, "", "codec: debezium, "+sink) != digestOf(t, "", "codec: debezium") {
			t.Errorf("%s changes the digest", sink)
		}
	}
}

// Another value would make each mirror compare its tables after an upgrade. The last three
// columns are what release 0.4 computes.
func TestSavedHashesNeverChange(t *testing.T) {
	for sink, want := range map[string][4]string{
		"mirror: true": {"xsiiakj4xsrl", "1mr65yy5qi5qb", "3m2oj4ajt69rb", "vhahkd7kqedj"},
		"mirror: true, codec: debezium, columns: [{table: shop.a, hash: [b], hash_secret: s}], filters: [{table: shop.a, where: b > 1}], " +
			"routes: [{table: shop.a, topic: b}], partitioning: [{table: shop.a, by: table}], key_columns: [{table: shop.a, columns: [c]}]": {"1an8eojmwisiv", "30s6d88ovpf4i", "15mcroa3wztae", "3ts5ovtnhinpt"},
	} {
		cfg, d, s := parse(t, "columns: [{table: shop.a, exclude: [x]}]", sink)
		j := &job{Repairer: &Repairer{Drifts: new(state.DriftLog)}, destination: d, sink: new(*s), limits: s.AutoRepair}
		j.sink.AutoRepair = nil // makes basisHash use legacyHash, as a migrated document does
		if got := [4]string{currentDigest(cfg, d, s), legacyHash(d, s), selectionHash(s), j.basisHash("")}; got != want {
			t.Errorf("%s: %q", sink, got)
		}
	}
}
