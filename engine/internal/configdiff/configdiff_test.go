package configdiff

import (
	"slices"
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
