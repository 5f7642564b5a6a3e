package config

import (
	"fmt"
	"strings"
	"testing"
)

const asksForKind = "must say whether it is a mirror or a change log"

func TestBrokerSinkUnderSnapshotSaysItsKind(t *testing.T) {
	for _, c := range []struct {
		start, sink      string
		refused, repairs bool
	}{
		{"snapshot", "kafka: {brokers: k}", true, false},
		{"Snapshot", `pulsar: {url: "pulsar://p"}`, true, false},
		{"snapshot", "kafka: {brokers: k}, mirror: ", true, false},
		{"snapshot", "kafka: {brokers: k}, compatibility: none", true, false},
		{"snapshot", "kafka: {brokers: k}, topic: all", true, false},
		{"snapshot", "kafka: {brokers: k}, mirror: false", false, false},
		{"snapshot", "kafka: {brokers: k}, mirror: true", false, true},
		{"snapshot", "kafka: {brokers: k}, mirror: true, auto_repair: false", false, false},
		{"snapshot", "kafka: {brokers: k}, auto_repair: false", false, false},
		{"snapshot", "kafka: {brokers: k}, auto_repair: {every: 0}", false, true},
		{"snapshot", "kafka: {brokers: k}, codec: maxwell, compatibility: maxwell", false, false},
		{"snapshot", "file: {path: f}", false, false},
		{"latest", "kafka: {brokers: k}", false, false},
	} {
		text := fmt.Sprintf("destinations: [{source: 'mysql://u@db/shop', start: %s, sinks: [{%s}]}]", c.start, c.sink)
		cfg, err := Parse([]byte(text), testVariables)
		if c.refused {
			if !strings.Contains(fmt.Sprint(err), asksForKind) {
				t.Errorf("%+v: got %v", c, err)
			}
			continue
		}
		if err == nil {
			cfg, err = cfg.Resolve() // the engine resolves a loaded file again
		}
		if err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
		if s := cfg.Destinations[0].Sinks[0]; (s.AutoRepair != nil) != c.repairs {
			t.Errorf("%+v: auto_repair is %+v", c, s.AutoRepair)
		}
	}
}

func TestRefusalNamesTheSinkAndBothKinds(t *testing.T) {
	_, err := Parse([]byte(`destinations:
  - source: mysql://u@db/shop
    start: snapshot
    sinks:
      - {name: a, kafka: {brokers: k}, mirror: false}
      - {name: b, kafka: {brokers: k}, topic: "b.{table}"}
`), testVariables)
	lines := strings.Split(fmt.Sprint(err), "\n")
	wanted := [][]string{
		{"[CONFIG_INVALID] line 6: destinations[0].sinks[1]: "},
		{"mirror: true", "equal to its row", "daily comparisons, tombstones, approvals", "compaction"},
		{"mirror: false", "each logged change", "can drift"},
	}
	if len(lines) != len(wanted) {
		t.Fatal(err)
	}
	for i, parts := range wanted {
		for _, part := range parts {
			if !strings.Contains(lines[i], part) {
				t.Errorf("%q lacks %q", lines[i], part)
			}
		}
	}
}

func TestProgramSaysTheKindOfItsSink(t *testing.T) {
	validate := func(s Sink) error {
		s.Kafka = &Kafka{Brokers: Strings{"k"}}
		d := Destination{Source: Source{URL: "mysql://u@db/shop"}, Start: StartSnapshot, Sinks: []Sink{s}}
		return (&Config{Destinations: []Destination{d}}).Validate()
	}
	if err := validate(Sink{}); !strings.Contains(fmt.Sprint(err), "DisableAutoRepair") {
		t.Errorf("without an answer: %v", err)
	}
	for _, s := range []Sink{{Mirror: true}, {DisableAutoRepair: true}} {
		if err := validate(s); err != nil {
			t.Error(err)
		}
	}
}
