package config

import "testing"

func TestImpliedDatabase(t *testing.T) {
	const start = "start: snapshot"
	for _, c := range []struct{ old, new, want string }{
		{start, start, "shop"},
		{start, "name: own", "shop"},
		{start, `tables: ["!shop.cards"]`, "shop"},
		{start, `tables: ["shop.*"]`, ""},
		{start, `tables: [shop.orders]`, ""},
		{"/shop", "", ""},
	} {
		cfg, err := edited(c.old, c.new)
		if err == nil {
			cfg, err = cfg.Resolve() // the URL is gone by then
		}
		if err != nil {
			t.Fatal(err)
		}
		d := &cfg.Destinations[0]
		if got := cfg.ImpliedDatabase(d); got != c.want {
			t.Errorf("%s: got %q, want %q", c.new, got, c.want)
		}
		d.Tables = []string{"shop.orders"}
		if got := cfg.ImpliedDatabase(d); got != "" {
			t.Errorf("%s: a program has named its tables, but got %q", c.new, got)
		}
	}
}
