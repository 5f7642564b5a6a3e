package tablefilter

import (
	"strings"
	"testing"
)

func TestContains(t *testing.T) {
	for _, c := range []struct {
		outer, inner string
		want         bool
	}{
		{"", "shop.*", true},
		{"shop.*", "shop.a shop.b*", true},
		{"shop.*", "shop.* !shop.a", true},
		{"shop.* !shop.a crm.*", "shop.* !shop.a", true},
		{"!shop.* shop.a", "!shop.* shop.a", true},
		{"shop.*", "", false},
		{"shop.a", "shop.a shop.b", false},
		{"shop.* !shop.a", "shop.*", false},
		{"shop.* !shop.a", "shop.* !shop.a shop.a", false},
		{"shop.* !(?-i)SHOP.a", "shop.*", false},
		{"shop.*", "(?i)shop.*", false},
		{"*.*", "mysql.user", false},
	} {
		outer, outerErr := New(strings.Fields(c.outer))
		inner, innerErr := New(strings.Fields(c.inner))
		if outerErr != nil || innerErr != nil {
			t.Fatal(outerErr, innerErr)
		}
		if got := Contains(outer, inner); got != c.want {
			t.Errorf("Contains(%q, %q) = %v", c.outer, c.inner, got)
		}
	}
}
