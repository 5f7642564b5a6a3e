package config

import "testing"

func TestExplicitDefaults(t *testing.T) {
	sinkOf := func(keys string) *Sink {
		t.Helper()
		c, err := Parse([]byte("destinations: [{source: 'mysql://u:p@db/shop', sinks: [{"+keys+"}]}]"), nil)
		if err != nil {
			t.Fatal(err)
		}
		return &c.Destinations[0].Sinks[0]
	}
	for keys, want := range map[string]bool{
		"kafka: {brokers: 'k:9092'}":                    true,
		"kafka: {brokers: 'k:9092', compression: none}": false,
		"kafka: {brokers: 'k:9092', compression: lz4}":  false,
		"kafka: {brokers: 'k:9092'}, oversize: stub":    false,
	} {
		if got := sinkOf(keys).CompressesLargeMessages(); got != want {
			t.Errorf("%s: compresses large messages: %t", keys, got)
		}
	}
	for hold, want := range map[string]Bytes{"true": 0, "false": 0, "{time: 1h}": 0, "{bytes: 1GiB}": 1 << 30, "{bytes: 2MiB}": 2 << 20} {
		if got := sinkOf("pulsar: {url: 'pulsar://p:6650', hold: " + hold + "}").Pulsar.ExplicitHoldBytes(); got != want {
			t.Errorf("hold: %s has the explicit limit %d", hold, got)
		}
	}
}
