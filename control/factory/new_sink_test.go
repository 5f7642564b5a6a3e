package factory

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// withFileSinks returns a destination of the database shop, with a sink for each line of keys.
func withFileSinks(t *testing.T, keys ...string) *config.Destination {
	t.Helper()
	text := "destinations:\n  - source: mysql://user@db/shop\n    sinks:\n"
	for i, line := range keys {
		name := string(rune('a' + i))
		text += "      - {name: " + name + ", file: {path: " + name + "}, " + line + "}\n"
	}
	cfg, err := config.Parse([]byte(text), func(string) (string, bool) { return "", false })
	if err != nil {
		t.Fatal(err)
	}
	return &cfg.Destinations[0]
}

// usersOutline is a source with the table shop.users.
type usersOutline struct{ Source }

func (usersOutline) Outlines(_ context.Context, _ []tablename.Ref, visit func(connector.Outline)) error {
	visit(connector.Outline{Table: &event.Table{Schema: "shop", Name: "users", Columns: []event.Column{{Name: "id"}, {Name: "password"}}}})
	return nil
}

// I16: a third sink must not publish the password that both others hide.
func TestAddedSinkNeedsARuleForHiddenColumns(t *testing.T) {
	rule := func(keys string) string { return "columns: [{table: shop.users, " + keys + "}]" }
	const plain, elsewhere = "codec: maxwell", "tables: [shop.orders]"
	exclude, mask := rule("exclude: [password]"), rule("mask: [password]")
	for name, c := range map[string]struct {
		sinks []string // the first is the added one
		stops bool
	}{
		"all hide it":                {[]string{plain, exclude, mask}, true},
		"by include":                 {[]string{plain, rule("include: [id]")}, true},
		"one lacks the table":        {[]string{plain, exclude, elsewhere}, true},
		"a wildcard names no column": {[]string{rule("include: ['*']"), exclude}, true},
		"one publishes it":           {[]string{plain, exclude, plain}, false},
		"none has the table":         {[]string{plain, elsewhere + ", " + exclude}, false},
		"it lacks the table":         {[]string{elsewhere, exclude}, false},
		"its own mask":               {[]string{mask, exclude}, false},
		"keep":                       {[]string{rule("keep: [password]"), exclude}, false},
		"include names it":           {[]string{rule("include: [id, password]"), exclude}, false},
	} {
		d := withFileSinks(t, c.sinks...)
		added := AddedSink{Destination: d, Sink: &d.Sinks[0]}
		for i := range d.Sinks[1:] {
			added.Others = append(added.Others, &d.Sinks[1+i])
		}
		err := added.Check(t.Context(), usersOutline{}, MaxNamedTables)
		if (err != nil) != c.stops || err != nil && !strings.Contains(err.Error(), "{table: 'shop.users', keep: ['password']}") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestNewSinkNeedsATimeZone(t *testing.T) {
	east := connector.Zone{Name: "SYSTEM", Offset: 8 * time.Hour}
	for _, c := range []struct {
		keys  string
		zone  connector.Zone
		stops bool
	}{
		{"codec: maxwell", east, true},
		{"codec: canal-json", connector.Zone{Name: "Europe/London", ChangesClocks: true}, true},
		{"codec: maxwell", connector.Zone{Name: "SYSTEM"}, false},
		{"time_zone: UTC", east, false},
		{"codec: debezium", east, false},
		{"codec: maxwell, compatibility: maxwell", east, false},
		{"tables: [shop.small]", east, false},
		{"columns: [{table: shop.times, exclude: [id]}]", east, false},
	} {
		d := withFileSinks(t, c.keys)
		var err error
		if s := &d.Sinks[0]; ShiftsSilently(s) {
			err = RequireTimeZone(t.Context(), newCatalog(t), c.zone, d, s)
		}
		if stops := errcode.Of(err) == errcode.SinkTimeZoneRequired; stops != c.stops {
			t.Errorf("%s at %+v: got %v", c.keys, c.zone, err)
		}
	}
}
