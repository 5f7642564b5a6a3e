package toolcopy

import (
	"strings"
	"testing"
)

func TestOriginals(t *testing.T) {
	for table, want := range map[string]string{
		"_users_gho": "users", "__users_new": "_users users", "_users_20260131120000_del": "users", "users_new": "", "_users": "",
	} {
		if got := strings.Join(Originals(table), " "); got != want {
			t.Errorf("%s: got %q, want %q", table, got, want)
		}
	}
}
