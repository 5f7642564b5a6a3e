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
