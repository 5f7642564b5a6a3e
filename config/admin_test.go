package config

import (
	"strings"
	"testing"
)

func TestOptionalAdminToken(t *testing.T) {
	for _, c := range []struct {
		listen, token     string
		readOnly, invalid bool
	}{
		{listen: "127.0.0.1:1", token: "${SET:-}"},
		{listen: "127.0.0.1:1", token: "${UNSET:-}", readOnly: true},
		{listen: "127.0.0.1:1", token: "${EMPTY:-}", readOnly: true},
		{listen: "127.0.0.1:1", token: "${EMPTY}", invalid: true},
		{listen: "127.0.0.1:1", token: "${BLANK:-}", invalid: true},
		{listen: ":1", token: "${UNSET:-}", invalid: true},
	} {
		file := example("meta.file")
		file["admin"] = map[string]any{"listen": c.listen, "token": c.token}
		cfg, err := Parse([]byte(shown(t, file)), env(map[string]string{"SET": "secret", "EMPTY": "", "BLANK": " "}))
		if err == nil {
			cfg, err = cfg.Resolve()
		}
		if c.invalid {
			if err == nil || !strings.Contains(err.Error(), "admin.token") {
				t.Errorf("%+v: got %v", c, err)
			}
		} else if err != nil || cfg.Admin.ReadOnly != c.readOnly || cfg.Admin.HasToken() == c.readOnly {
			t.Errorf("%+v: wrong access, or %v", c, err)
		}
	}
}

func TestAdminAdvertise(t *testing.T) {
	for _, c := range []struct{ store, advertise, token, want string }{
		{"meta.mysql", "cdc-1", "secret", "cdc-1:9000"},
		{"meta.mysql", "10.0.0.1:80", "secret", "10.0.0.1:80"},
		{"meta.mysql", "fd00::1", "secret", "[fd00::1]:9000"},
		{"meta.mysql", "0.0.0.0", "secret", "cannot connect"},
		{"meta.mysql", "cdc-1/path:80", "secret", "cannot connect"},
		{"meta.mysql", "http://cdc-1:80", "secret", "without a scheme"},
		{"meta.mysql", "cdc-1", "", "requires admin.token"},
		{"meta.file", "cdc-1", "secret", "requires meta.mysql"},
	} {
		file := example(c.store)
		file["admin"] = map[string]any{"listen": ":9000", "advertise": c.advertise, "token": c.token}
		cfg, err := Parse([]byte(shown(t, file)), env(nil))
		if err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v", c, err)
		} else if err == nil && cfg.Admin.Advertise != c.want {
			t.Errorf("%+v: got %s", c, cfg.Admin.Advertise)
		}
	}
}
