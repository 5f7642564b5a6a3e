package source

import (
	"strings"
	"testing"
)

func TestReplicationFilter(t *testing.T) {
	for _, c := range []struct {
		options map[string]string
		applies bool
	}{
		{nil, true},
		{map[string]string{"Replicate_Do_DB": "other"}, false},
		{map[string]string{"Replicate_Ignore_DB": "other,shop"}, false},
		{map[string]string{"Replicate_Do_Table": "shop.users"}, false},
		{map[string]string{"Replicate_Do_Table": "shop.line_items", "Replicate_Wild_Ignore_Table": "shop.%"}, true},
		{map[string]string{"Replicate_Ignore_Table": "shop.line_items", "Replicate_Wild_Do_Table": "shop.%"}, false},
		{map[string]string{"Replicate_Wild_Do_Table": `sho_.line\_%`}, true},
		{map[string]string{"Replicate_Wild_Do_Table": `sho\_.%`}, false},
		{map[string]string{"Replicate_Wild_Ignore_Table": "%.line"}, true},
	} {
		f := new(Server).parseReplicationFilter(func(name string) string { return c.options[name] })
		if got := f.applies("shop", "line_items"); got != c.applies {
			t.Errorf("%v: %t", c.options, got)
		}
	}
}

func FuzzCompileLike(f *testing.F) {
	f.Add(`a\_%.(b)\`)
	f.Fuzz(func(t *testing.T, pattern string) {
		if plain := !strings.ContainsRune(pattern, '\\'); !compileLike(pattern).MatchString(pattern) && plain {
			t.Errorf("%q does not match itself", pattern)
		}
	})
}
