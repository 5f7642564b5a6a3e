package factory

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/test/testenv/configtest"
)

// catalog is a source with some tables of the database shop.
type catalog struct {
	Source
	tables []*event.Table
}

// newCatalog has a table for each type of key, and one without a key.
func newCatalog(t *testing.T) (c catalog) {
	unsigned := event.Column{Name: "id", Type: codectest.TypeLongLong, Unsigned: true}
	for name, id := range map[string]event.Column{
		"small": {Name: "id", Type: codectest.TypeLong}, "big": unsigned, "idle": unsigned, "keyless": unsigned,
		"times": {Name: "id", Type: codectest.TypeTimestamp2},
	} {
		table := &event.Table{Schema: "shop", Name: name, Columns: []event.Column{id, {Name: "n", Type: codectest.TypeLongLong, Unsigned: true}}}
		if name != "keyless" {
			table.Key = []int{0}
		}
		c.tables = append(c.tables, codectest.Compile(t, table))
	}
	slices.SortFunc(c.tables, func(a, b *event.Table) int { return strings.Compare(a.Name, b.Name) })
	return c
}

func (c catalog) Tables(context.Context, int) (names []tablename.Ref, _ error) {
	for _, t := range c.tables {
		names = append(names, tablename.Ref{Schema: t.Schema, Table: t.Name})
	}
	return names, nil
}

func (c catalog) Describe(_ context.Context, tables []tablename.Ref, visit func(connector.Description)) error {
	for _, t := range c.tables {
		if name := (tablename.Ref{Schema: t.Schema, Table: t.Name}); slices.Contains(tables, name) {
			visit(connector.Description{Ref: name, Definition: t})
		}
	}
	return nil
}

// usedTopics is the state of a sink that has published all tables of a catalog but idle.
var usedTopics = &bridge.State{UniqueKeys: true, Partitions: map[string]int32{"shop.small": 1, "shop.big": 1, "shop.keyless": 1, "shop.times": 1}}

// sinkWith returns a sink with some keys, and the output settings that it would save.
func sinkWith(t *testing.T, keys string) (*config.Config, *config.Destination, *config.Sink, *bridge.Recipe) {
	t.Helper()
	if !strings.Contains(keys, "topic:") {
		keys += `, topic: "{schema}.{table}"`
	}
	cfg := configtest.Parse("", "tables: [shop.*]", keys)
	d := &cfg.Destinations[0]
	previewer, err := NewPreviewer(cfg, d, &d.Sinks[0], bridge.AutoKeys, nil)
	if err != nil {
		t.Fatal(err)
	}
	recipe, err := bridge.ParseRecipe(previewer.Settings())
	if err != nil {
		t.Fatal(err)
	}
	return cfg, d, &d.Sinks[0], recipe
}

func unwrapped(codec, mode string) string {
	if codec == "avro" {
		codec += `, avro: {registry: {url: "http://registry"}}`
	}
	return fmt.Sprintf("codec: %s, debezium: {unwrap: {delete.tombstone.handling.mode: %s}}", codec, mode)
}

func TestTombstonesOfMirrors(t *testing.T) {
	const mirror, update = ", mirror: true", ", key_change: update"
	for keys, want := range map[string]struct{ afterDeletes, forOldKeys bool }{
		unwrapped("debezium", "tombstone") + mirror:                             {true, false},
		unwrapped("debezium", "rewrite") + mirror + update:                      {true, true},
		unwrapped("avro", "rewrite") + mirror:                                   {true, false},
		unwrapped("avro", "tombstone") + mirror + update:                        {false, true}, // the delete is a tombstone
		unwrapped("debezium", "delete-to-tombstone") + mirror + update:          {false, true},
		unwrapped("debezium", "drop") + mirror + update:                         {false, false},
		unwrapped("debezium", "rewrite") + update:                               {false, false},
		unwrapped("debezium", "rewrite") + mirror + ", compatibility: debezium": {false, false},
		"codec: maxwell, compatibility: maxwell" + mirror + update:              {true, true},
		"codec: maxwell, tombstones: false" + mirror + update:                   {false, false},
		"codec: maxwell, tombstones: true" + update:                             {true, false},
	} {
		if _, _, _, r := sinkWith(t, keys); r.Tombstones != want.afterDeletes || r.OldKeyTombstones != want.forOldKeys {
			t.Errorf("%s: after deletes: %t, for old keys: %t", keys, r.Tombstones, r.OldKeyTombstones)
		}
	}
}

func TestNewTombstonesStopAMirrorThatHasPublished(t *testing.T) {
	rewrites := unwrapped("debezium", "rewrite") + ", mirror: true"
	const stop = "which would change the deletes of shop.big, shop.small, shop.times; fix: to keep them, add to the sink: `tombstones: false`"
	for _, c := range []struct {
		before, now string
		stops       bool
	}{
		{rewrites + ", tombstones: false", rewrites, true},
		{rewrites + ", tombstones: false", rewrites + ", tombstones: false", false},
		{rewrites + ", tombstones: false", rewrites + ", tombstones: true", false},
		{rewrites + ", tombstones: false", rewrites + `, topic: "new.{schema}.{table}"`, false},
		{unwrapped("debezium", "delete-to-tombstone") + ", mirror: true", rewrites, false},
		{rewrites, rewrites, false},
		{"codec: maxwell", "codec: maxwell, mirror: true", false},
	} {
		_, _, _, saved := sinkWith(t, c.before)
		cfg, d, s, _ := sinkWith(t, c.now)
		err := CheckDefaultChanges(t.Context(), newCatalog(t), cfg, d, s, usedTopics, DefaultChanges(s, saved))
		if (err != nil) != c.stops || c.stops && !strings.Contains(err.Error(), stop) {
			t.Errorf("from %s to %s: %v", c.before, c.now, err)
		}
	}

	_, d, s, _ := sinkWith(t, rewrites)
	if compared := WithFrozenDefaults(d).Sinks[0]; *compared.Tombstones || !*s.Tombstones {
		t.Errorf("nodes compare tombstones: %t, and the sink runs with %t", *compared.Tombstones, *s.Tombstones)
	}
}

func TestChangedKeys(t *testing.T) {
	const precise, berlin = "codec: debezium, debezium: {bigint.unsigned.handling.mode: precise}", "codec: flat, time_zone: Europe/Berlin"
	for _, c := range []struct{ before, now, want string }{
		{"codec: debezium", precise, "big"},
		{"codec: debezium", precise + `, topic: "new.{schema}.{table}"`, ""},
		{"codec: debezium, tables: [shop.small]", precise, ""},
		{"codec: debezium", "codec: debezium, debezium: {binary.handling.mode: hex}", ""},
		{"codec: maxwell", "codec: flat", "big small times"},
		{"codec: flat", "codec: flat, unique_keys: true", "big small times"},
		{"codec: flat", "codec: flat, key_columns: [{table: shop.small, columns: [n]}]", "small"},
		{"codec: flat", "codec: flat, columns: [{table: shop.small, mask: [n]}]", ""},
		{berlin + ", key_offsets: false", berlin + ", key_offsets: true", "times"},
	} {
		_, _, _, last := sinkWith(t, c.before)
		cfg, d, s, next := sinkWith(t, c.now)
		events, err := ChangedKeys(t.Context(), newCatalog(t), cfg, d, s, usedTopics, last)
		var got []string
		for _, e := range events {
			got = append(got, e.Table)
		}
		if err != nil || strings.Join(got, " ") != c.want || !MayChangeKeys(last, next) {
			t.Errorf("from %s to %s: %v, the keys of %q change", c.before, c.now, err, got)
		}
	}

	_, _, _, last := sinkWith(t, "codec: flat")
	_, _, _, next := sinkWith(t, "codec: flat, mirror: true, tables: [shop.small], filters: [{table: shop.small, where: n > 1}]")
	if MayChangeKeys(last, next) {
		t.Error("settings that only select rows would have every table described")
	}
}
