package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestAdminURLs(t *testing.T) {
	const refused = ""
	for value, want := range map[string]string{
		"https://gateway/pulsar/":     "https://gateway/pulsar",
		"http://a:8080,b:8080":        "http://a:8080 http://b:8080",
		"https://a:1, https://b:2/":   "https://a:1 https://b:2",
		"http://[::1]:8080,[::2]:808": "http://[::1]:8080 http://[::2]:808",
		"https://a,http://b":          refused, // it would expose the token
		"http://a:8080,":              refused,
		"http://a:8080,b:x":           refused,
	} {
		text := fmt.Sprintf(`destinations: [{name: shop, source: {address: m, user: u}, sinks: [{pulsar: {url: "pulsar://a", admin_url: %q}}]}]`, value)
		cfg, err := Parse([]byte(text), func(string) (string, bool) { return "", false })
		got := refused
		if err == nil {
			got = strings.Join(cfg.Destinations[0].Sinks[0].Pulsar.AdminURLs(), " ")
		}
		if got != want || err != nil && !strings.Contains(err.Error(), "pulsar.admin_url: expected") {
			t.Errorf("%s: got %q, want %q: %v", value, got, want, err)
		}
	}
}
