package config

import (
	"fmt"
	"strings"
	"testing"
)

// twoSinks parses a file with the destinations eu and us. Each argument has a source, and after a
// bar more keys of the destination and of its sink.
func twoSinks(eu, us string) error {
	text := "destinations:\n"
	for i, settings := range []string{eu, us} {
		parts := strings.Split(settings, "|")
		broker := "kafka: {brokers: k}, "
		if strings.Contains(parts[2], "kafka") || strings.Contains(parts[2], "pulsar") {
			broker = ""
		}
		text += fmt.Sprintf("- {name: %s, source: 'mysql://u@%s', sinks: [{%s%s}], %s}\n", []string{"eu", "us"}[i], parts[0], broker, parts[2], parts[1])
	}
	_, err := Parse([]byte(text), env(nil))
	return err
}

func TestSinksThatShareKeysAreRefused(t *testing.T) {
	const (
		shardRoute = `routes: [{table: "shop.*", topic: "all.{schema}.{table}"%s}]`
		prefixed   = "codec: debezium, debezium: {topic.prefix: p}, unique_keys: true"
	)
	for name, c := range map[string]struct {
		eu, us  string
		refused int
	}{
		"two servers":            {"a/shop||codec: flat", "b/shop||codec: flat", 2},
		"the default codec":      {"a/shop||", "b/shop||", 2},
		"all tables":             {"a||", "b/shop||", 2},
		"maxwell":                {"a/shop||codec: maxwell", "b/shop||codec: maxwell", 2},
		"pulsar":                 {"a/shop||pulsar: {url: 'pulsar://p'}", "b/shop||pulsar: {url: 'pulsar://p'}", 2},
		"one server, one topic":  {"a/shop||topic: '{table}'", "a/crm||topic: '{table}'", 2},
		"a spelled database":     {"a/shop||", "a/crm||topic: 'shop.{table}'", 2},
		"one of two brokers":     {"a/shop||kafka: {brokers: [j, k]}", "b/shop||", 2},
		"one prefix":             {"a/shop||" + prefixed, "b/shop||" + prefixed, 2},
		"routes":                 {"a/shop||" + fmt.Sprintf(shardRoute, ""), "b/shop||" + fmt.Sprintf(shardRoute, ""), 2},
		"only one has accepted":  {"a/shop||unique_keys: false", "b/shop||", 1},
		"only one imitates":      {"a/shop||codec: maxwell, compatibility: maxwell", "b/shop||codec: maxwell", 1},
		"both have accepted":     {"a/shop||unique_keys: false", "b/shop||unique_keys: false", 0},
		"unique keys":            {"a/shop||unique_keys: true", "b/shop||unique_keys: true", 0},
		"unique by default":      {"a/shop||codec: flat, topic: all", "b/shop||codec: flat, topic: all", 0},
		"routes with keys":       {"a/shop||" + fmt.Sprintf(shardRoute, ", unique_keys: true"), "b/shop||" + fmt.Sprintf(shardRoute, ", unique_keys: true"), 0},
		"routes that accept":     {"a/shop||" + fmt.Sprintf(shardRoute, ", unique_keys: false"), "b/shop||" + fmt.Sprintf(shardRoute, ", unique_keys: false"), 0},
		"a topic each":           {"a/shop||topic: '{destination}.{table}'", "b/shop||topic: '{destination}.{table}'", 0},
		"default prefixes":       {"a/shop||codec: debezium", "b/shop||codec: debezium", 0},
		"other databases":        {"a/shop||", "b/crm||", 0},
		"other patterns":         {"a|tables: ['eu_*.*']|", "b|tables: ['us_*.*']|", 0},
		"an exclusion":           {"a/shop|tables: ['!shop.orders']|", "b|tables: [shop.orders]|", 0},
		"the same rows":          {"a/shop||topic: '{table}'", "a/shop||topic: '{table}'", 0},
		"maxwell names tables":   {"a/shop||codec: maxwell, topic: all", "b/crm||codec: maxwell, topic: all", 0},
		"other clusters":         {"a/shop||kafka: {brokers: j}", "b/shop||", 0},
		"no keys":                {"a/shop||key: none", "b/shop||key: none", 0},
		"the events of outboxes": {"a|tables: [shop.box]|outbox: [{table: shop.box}]", "b|tables: [shop.box]|outbox: [{table: shop.box}]", 0},
	} {
		err := twoSinks(c.eu, c.us)
		refused := strings.Count(fmt.Sprint(err), "can write the same keys")
		if refused != c.refused || refused == 0 && err != nil {
			t.Errorf("%s: want %d refusals, got %v", name, c.refused, err)
		}
	}
}

func TestRefusalOfSharedKeysNamesBothSinks(t *testing.T) {
	text := fmt.Sprint(twoSinks("a/shop||unique_keys: false", "b/shop||"))
	for _, want := range []string{"line 3: destinations[1].sinks[0]: ", "sink eu/kafka", "{destination}", "`unique_keys: true`", "`unique_keys: false`"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in: %s", want, text)
		}
	}
}
