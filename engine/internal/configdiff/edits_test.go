package configdiff

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/config"
)

func TestEditsAreWhatTheUserWrote(t *testing.T) {
	const file = `destinations: [{source: "mysql://u:pw-one@db/shop", sinks: [{name: k, kafka: {brokers: k}, %s}]}]`
	const sink = "destinations[shop].sinks[k]."
	parse := func(text string) map[string]any {
		cfg, err := config.Parse([]byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		if cfg, err = cfg.Resolve(); err != nil { // as the engine does
			t.Fatal(err)
		}
		if shown := fmt.Sprintf("%v %+v %#v", cfg, cfg, cfg); strings.Contains(shown, "pw-") {
			t.Errorf("a password is shown: %s", shown)
		}
		return cfg.Written()
	}
	for name, c := range map[string]struct {
		before, after string
		want          []Change
	}{
		"a new mirror":     {"", "mirror: true", []Change{{sink + "mirror", "", "true"}}},
		"an explicit zero": {"", "mirror: false", []Change{{sink + "mirror", "", "false"}}},
		"a spelling":       {"codec: flat", "codec: FLAT", nil},
		"a mirror's tables": {"mirror: true, tables: [shop.a]", "mirror: true, tables: [shop.a, shop.b*]",
			[]Change{{sink + "tables", "[shop.a]", "[shop.a shop.b*]"}}},
		"a mask": {"", "columns: [{table: shop.a, mask: [mail]}]",
			[]Change{{sink + "columns[0].mask", "", "[mail]"}, {sink + "columns[0].table", "", "shop.a"}}},
		"a default of a mirror is turned off": {"mirror: true", "mirror: true, auto_repair: {after_alter: false, every: 0}",
			[]Change{{sink + "auto_repair.after_alter", "", "false"}, {sink + "auto_repair.every", "", "0s"}}},
		"a section without keys":  {"", "auto_repair: true", []Change{{sink + "auto_repair", "", present}}},
		"a section is turned off": {"auto_repair: true", "auto_repair: false", []Change{{sink + "auto_repair", present, "false"}}},
		"a removed key":           {"tombstones: false", "", []Change{{sink + "tombstones", "false", ""}}},
		"an added sink":           {"", "}, {name: a, topic: t, kafka: {brokers: k}", []Change{{"destinations[shop].sinks[a]", "", present}}},
	} {
		if got := Edits(parse(fmt.Sprintf(file, c.before)), parse(fmt.Sprintf(file, c.after))); !slices.Equal(got, c.want) {
			t.Errorf("%s:\ngot  %q\nwant %q", name, got, c.want)
		}
	}

	before := fmt.Sprintf(file, "")
	got := Edits(parse(before), parse(strings.Replace(before, "pw-one", "pw-two", 1)))
	if want := []Change{{"destinations[shop].source.password", "***", "***"}}; !slices.Equal(got, want) {
		t.Errorf("a password in a URL: got %q", got)
	}
}
