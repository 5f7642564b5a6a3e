package config

import (
	"maps"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"

	"github.com/binlogmq/binlogmq/internal/lib/defaults"
)

// documented is a row of a table of keys whose second column begins with a value.
var documented = regexp.MustCompile("(?m)^\\| `([a-z0-9_.`, ]+)` \\| `([^`]+)`")

// documentedDefaults returns the default of each key in the rows of a text. A row can have several keys.
func documentedDefaults(text string) map[string]string {
	values := map[string]string{}
	for _, row := range documented.FindAllStringSubmatch(text, -1) {
		for key := range strings.SplitSeq(row[1], "`, `") {
			values[key] = row[2]
		}
	}
	return values
}

// TestDocumentedDefaults proves that setting a key to its default from docs/reference/configuration.md changes nothing.
func TestDocumentedDefaults(t *testing.T) {
	doc, err := os.ReadFile("../docs/reference/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	_, doc2, _ := strings.Cut(string(doc), "\n## Top level\n")
	top, rest, _ := strings.Cut(doc2, "\n## Destinations")
	destination, rest, _ := strings.Cut(rest, "\n## Sinks")
	sink, _, found := strings.Cut(rest, "\n## TLS")
	if !found {
		t.Fatal("docs/reference/configuration.md has lost a section")
	}
	n := 0
	for _, section := range []struct {
		text string
		path []string // from the root to its keys; "0" is a list's first element
	}{{top, nil}, {destination, []string{"destinations", "0"}}, {sink, []string{"destinations", "0", "sinks", "0"}}} {
		for key, text := range documentedDefaults(section.text) {
			n++
			base := example(key)
			plain := parsed(t, base)
			var v any
			if err := yaml.Unmarshal([]byte(text), &v); err != nil || strings.HasPrefix(text, "{") {
				v = text // a template, which needs quotes in YAML
			}
			set(base, section.path, key, v)
			if with := parsed(t, base); !reflect.DeepEqual(plain, with) {
				t.Errorf("%s: %s is not the default\nwithout: %s\nwith:    %s", key, text, shown(t, plain), shown(t, with))
			}
		}
	}
	if n < 80 {
		t.Errorf("only %d defaults are found: the test looks at the wrong places", n)
	}
}

// example is a minimal configuration that allows the key.
func example(key string) map[string]any {
	out := map[string]any{"name": "out"}
	switch kind, _, _ := strings.Cut(key, "."); {
	case kind == "pulsar":
		out["pulsar"] = map[string]any{"url": "pulsar://a:1", "hold": map[string]any{}}
	case kind == "file":
		out["file"] = map[string]any{"path": "-"}
	case key == "kafka.commit_interval", key == "kafka.transaction_timeout":
		out["kafka"] = map[string]any{"brokers": "a:1", "delivery": "transactional"}
	default:
		out["kafka"] = map[string]any{"brokers": "a:1"}
	}
	if section, _, _ := strings.Cut(key, "."); section == "auto_repair" || section == "heartbeat" || section == "transactions" {
		out[section] = true
	}
	out["debezium"] = map[string]any{"unwrap": map[string]any{}}
	out["avro"] = map[string]any{"registry": map[string]any{"url": "http://a:1"}}
	c := map[string]any{"destinations": []any{map[string]any{"name": "shop",
		"source": map[string]any{"address": "a:1", "user": "u"}, "sinks": []any{out}}}}
	if strings.HasPrefix(key, "meta.mysql") {
		c["meta"] = map[string]any{"mysql": map[string]any{"address": "a:1", "user": "u"}}
	} else if !strings.HasPrefix(key, "meta.file") {
		c["meta"] = map[string]any{"zookeeper": map[string]any{"servers": "a:1", "auth": false}}
		c["canal"] = map[string]any{"listen": "127.0.0.1:1"}
	}
	return c
}

// set puts a key below path.
func set(c map[string]any, path []string, key string, v any) {
	at := c
	for i := 0; i < len(path); i += 2 {
		at = at[path[i]].([]any)[0].(map[string]any)
	}
	names := strings.Split(key, ".")
	if option, ok := strings.CutPrefix(key, "debezium.unwrap."); ok {
		names = []string{"debezium", "unwrap", option}
	} else if names[0] == "debezium" {
		names = []string{names[0], strings.Join(names[1:], ".")}
	}
	for _, name := range names[:len(names)-1] {
		below, _ := at[name].(map[string]any)
		if below = maps.Clone(below); below == nil {
			below = map[string]any{}
		}
		at[name], at = below, below
	}
	at[names[len(names)-1]] = v
}

func parsed(t *testing.T, c map[string]any) *Config {
	t.Helper()
	out, err := Parse([]byte(shown(t, c)), env(nil))
	if err != nil {
		t.Fatalf("%s: %v", shown(t, c), err)
	}
	out.origin = origin{}
	for _, d := range out.Destinations {
		for i := range d.Sinks {
			d.Sinks[i].implied.timeZone = false // it only causes a warning
			// The reference says what these two keys mean if they are omitted.
			if k := d.Sinks[i].Kafka; k != nil {
				k.explicitCompression = false
			}
			if p := d.Sinks[i].Pulsar; p != nil {
				p.explicitHoldBytes = false
			}
		}
	}
	return out
}

func shown(t *testing.T, v any) string {
	t.Helper()
	text, err := yaml.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestConstantsEqualTheTags(t *testing.T) {
	c, err := Parse([]byte(`
destinations:
  - name: d
    source: {address: db, user: u}
    sinks:
      - {name: s, kafka: {brokers: k}, mirror: true, columns: [{table: a.b, mask: [c]}]}
      - {name: o, kafka: {brokers: k}, outbox: [{table: a.outbox}]}
`), env(nil))
	if err != nil {
		t.Fatal(err)
	}
	d := c.Destinations[0]
	s, rule := d.Sinks[0], d.Sinks[0].Columns[0]
	for key, v := range map[string]struct{ tag, constant any }{
		"snapshot.workers":       {d.Snapshot.Workers, defaults.SnapshotWorkers},
		"window":                 {s.Window, Bytes(defaults.Window)},
		"time_zone":              {s.TimeZone, defaults.TimeZone},
		"mask_length":            {*rule.MaskLength, defaults.MaskLength},
		"hash_format":            {rule.HashFormat, defaults.HashFormat},
		"hash_algorithm":         {rule.HashAlgorithm, defaults.HashAlgorithm},
		"route_regex":            {d.Sinks[1].Outbox[0].RouteRegex, defaults.OutboxRouteRegex},
		"auto_repair.temp_bytes": {s.AutoRepair.TempBytes, Bytes(defaults.RepairTempBytes)},
		"kafka.batch_bytes":      {s.Kafka.BatchBytes, Bytes(defaults.KafkaBatchBytes)},
	} {
		if v.tag != v.constant {
			t.Errorf("%s: the tag has %v, and package defaults has %v", key, v.tag, v.constant)
		}
	}
}
