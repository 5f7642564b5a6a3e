package configdiff

import (
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/config"
)

func TestCompare(t *testing.T) {
	before := config.Destination{Source: config.Source{Password: "one"}, Tables: []string{"shop.a"}, Sinks: []config.Sink{
		{Name: "same"}, {Name: "gone"}, {Name: "edited", Pulsar: &config.Pulsar{AdminURL: "http://u:one@host"}},
	}}
	after := config.Destination{Source: config.Source{Password: "two", TLS: &config.TLS{}}, Tables: []string{"shop.a", "shop.b"}, Sinks: []config.Sink{
		{Name: "edited", Pulsar: &config.Pulsar{AdminURL: "http://u:two@host"}, Tombstones: new(false), Window: 2 << 20},
		{Name: "same", Tables: []string{}}, {Name: "new", Topic: "t"},
	}}
	want := []Change{
		{"source.password", "***", "***"},
		{"source.tls", "", present},
		{"tables", "[shop.a]", "[shop.a shop.b]"},
		{"sinks[edited].pulsar.admin_url", "http://***@host", "http://***@host"},
		{"sinks[edited].tombstones", "", "false"},
		{"sinks[edited].window", "", "2MiB"},
		{"sinks[gone]", present, ""},
		{"sinks[new]", "", present},
	}
	if got := Compare(before, after); !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

// "tls: false" keeps the behavior of 0.9, whose digests did not have it.
func TestTLSOffIsAChangeButNotShared(t *testing.T) {
	off := config.Destination{Source: config.Source{DisableTLS: true}}
	if got := Compare(config.Destination{}, off); !slices.Equal(got, []Change{{"source.tls.off", "", "true"}}) {
		t.Errorf("changes: %q", got)
	}
	if got := SharedSettings(&off); len(got) > 0 {
		t.Errorf("shared: %q", got)
	}
}

// "auto_repair: false" meant the same as no key in 0.9, and had the same digests.
func TestAutoRepairOffIsAChangeButNotShared(t *testing.T) {
	on := config.Destination{Sinks: []config.Sink{{Name: "k"}}}
	off := config.Destination{Sinks: []config.Sink{{Name: "k", DisableAutoRepair: true}}}
	if got := Compare(on, off); !slices.Equal(got, []Change{{"sinks[k].auto_repair.off", "", "true"}}) {
		t.Errorf("changes: %q", got)
	}
	if got := SharedSettings(&off); !slices.Equal(got, SharedSettings(&on)) {
		t.Errorf("shared: %q", got)
	}
}

// A node of 1.0 reads "mirror: false" as no key, so the line must change nothing that nodes compare.
func TestMirrorFalseIsNoChange(t *testing.T) {
	parse := func(keys string) config.Destination {
		cfg, err := config.Parse([]byte("destinations: [{source: 'mysql://u@db/shop', sinks: [{kafka: {brokers: k}, "+keys+"}]}]"), nil)
		if err != nil {
			t.Fatal(err)
		}
		return cfg.Destinations[0]
	}
	without, with := parse(""), parse("mirror: false")
	if changes := Compare(without, with); len(changes) > 0 || !slices.Equal(SharedSettings(&without), SharedSettings(&with)) {
		t.Errorf("the changes are %q, and the shared settings %q", changes, SharedSettings(&with))
	}
}

func TestEffect(t *testing.T) {
	for key, harmful := range map[string]bool{
		"source.address":                   false,
		"ring.bytes":                       false,
		"sinks[k].window":                  false,
		"sinks[k].auto_repair":             false,
		"sinks[k].kafka.sasl.user":         false,
		"sinks[k].pulsar.idle_timeout":     false,
		"snapshot.where":                   true,
		"sinks[window]":                    true,
		"sinks[k].kafka.brokers":           true,
		"sinks[k].pulsar.url":              true,
		"sinks[k].avro.registry.url":       true,
		"sinks[k].heartbeat.topic":         true,
		"sinks[k].window_of_a_new_release": true,
	} {
		if differs := Effect(map[string]string{key: "1"}) != Effect(map[string]string{}); differs != harmful {
			t.Errorf("%s: changes the effect: %t", key, differs)
		}
	}
}

// Release 0.9 stored the keys of hold only if the file had the section.
func TestDefaultHoldIsNoSharedSetting(t *testing.T) {
	for hold, want := range map[string]struct {
		keys  int
		holds bool
	}{"": {0, true}, "hold: false": {0, false}, "hold: true": {2, true}, "hold: {time: 24h, bytes: 1GiB}": {2, true}} {
		cfg, err := config.Parse([]byte(`destinations: [{name: d, source: "mysql://u@a:1/shop", sinks: [{name: s, pulsar: {url: "pulsar://a:1", `+hold+`}}]}]`), nil)
		if err != nil {
			t.Fatal(err)
		}
		d := &cfg.Destinations[0]
		keys := slices.DeleteFunc(SharedSettings(d), func(c Change) bool { return !strings.Contains(c.Key, ".hold") })
		if limits := d.Sinks[0].Pulsar.HoldLimits(); len(keys) != want.keys || (limits != nil) != want.holds {
			t.Errorf("%q: the limits are %v, and the shared keys %q", hold, limits, keys)
		}
	}
}
