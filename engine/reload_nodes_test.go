package engine

import (
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/cluster"
)

func TestDifferingDestinations(t *testing.T) {
	type node = map[string]cluster.Settings
	notes := func(advertise, password, sink string) cluster.Settings {
		text := "destinations: [{source: 'mysql://u:" + password + "@db/shop', sinks: [{" + sink + "}]}]"
		cfg, err := config.Parse([]byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		cfg.Admin.Advertise = advertise
		return newSettings(cfg, &cfg.Destinations[0]).notes()
	}
	const kafka = "kafka: {brokers: k}"
	own, masked := notes("", "p", kafka), notes("", "p", kafka+", columns: [{table: shop.t, mask: [c]}]")
	ofExtra := []admin.Change{{Key: "destinations[extra]"}}
	for name, c := range map[string]struct {
		other   node
		changes []admin.Change
		want    []string
	}{
		"another password":        {node{"shop": notes("", "q", kafka)}, nil, nil},
		"with admin.advertise":    {node{"shop": notes("b:1", "p", kafka)}, nil, nil},
		"a mask":                  {node{"shop": masked}, nil, []string{"shop"}},
		"other brokers":           {node{"shop": notes("", "p", "kafka: {brokers: other}")}, nil, []string{"shop"}},
		"a removed destination":   {node{"shop": own, "extra": own}, ofExtra, []string{"extra"}},
		"an added destination":    {node{"extra": own}, []admin.Change{{Key: "destinations[shop]"}}, []string{"shop"}},
		"destinations of its own": {node{"extra": own}, nil, nil},
	} {
		if got := differingDestinations(node{"shop": own}, c.other, c.changes); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
