package pulsar

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/config"
)

// The role ends up in a shell script.
func FuzzRole(f *testing.F) {
	f.Add("opaque")
	for _, claims := range []string{`{"sub":"cdc"}`, `{"sub":"a\nb"}`, `{"sub":7}`} {
		f.Add("e30." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".x")
	}
	f.Fuzz(func(t *testing.T, token string) {
		o := Options{Token: config.Secret(token)}
		if role := o.role(t.Context()); strings.ContainsAny(role, "\r\n") || role != "" && role == token {
			t.Errorf("role %q", role)
		}
	})
}
