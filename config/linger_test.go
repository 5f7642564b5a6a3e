package config

import (
	"strings"
	"testing"
	"time"
)

func TestLinger(t *testing.T) {
	parse := func(key string) (*Config, error) {
		return Parse([]byte(`destinations: [{name: d, source: {address: "h:1", user: u}, sinks: [{name: s, file: {path: "-"}}], `+key+"}]"), env(nil))
	}
	for key, want := range map[string]time.Duration{"": 10 * time.Millisecond, "linger: 0": 0, "linger: 1s": time.Second} {
		c, err := parse(key)
		if err != nil {
			t.Fatal(err)
		}
		if got := c.Destinations[0].Linger.Value(); got != want {
			t.Errorf("%q gives %v, want %v", key, got, want)
		}
	}
	for _, key := range []string{"linger: 1001ms", "linger: -1ms", "linger: 5"} {
		if _, err := parse(key); err == nil || !strings.Contains(err.Error(), "destinations[0].linger") {
			t.Errorf("%q: %v", key, err)
		}
	}
}
