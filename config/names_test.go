package config

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

const fourLines = `destinations:
  - source: mysql://binlogmq:${USER}@db/shop
    start: snapshot
    sinks: [{pulsar: {url: "pulsar://broker:6650"}, mirror: false}]
`

// edited parses fourLines after replacing each old text with the one that follows it.
func edited(oldAndNew ...string) (*Config, error) {
	return Parse([]byte(strings.NewReplacer(oldAndNew...).Replace(fourLines)), testVariables)
}

func TestLoneEntriesAreNamed(t *testing.T) {
	const pulsar = `pulsar: {url: "pulsar://broker:6650"}`
	for _, c := range []struct{ old, new, want string }{
		{"/shop", "/shop", "shop/pulsar"},
		{"/shop", "", "mysql/pulsar"},
		{"/shop", "/_my-shop.v2", "my-shop/pulsar"},
		{"/shop", "/商店", "mysql/pulsar"},
		{"mysql://binlogmq:${USER}@db/shop", "{address: db, user: u}", "mysql/pulsar"},
		{"start: snapshot", "name: own", "own/pulsar"},
		{pulsar, "kafka: {brokers: k}", "shop/kafka"},
		{pulsar, "file: {path: f}", "shop/file"},
	} {
		cfg, err := edited(c.old, c.new)
		if err != nil {
			t.Fatalf("%s: %v", c.new, err)
		}
		d := cfg.Destinations[0]
		if got := d.Name + "/" + d.Sinks[0].Name; got != c.want || len(cfg.Warnings()) > 0 {
			t.Errorf("%s: got %s with the warnings %v, want %s", c.new, got, cfg.Warnings(), c.want)
		}
		if again, err := cfg.Resolve(); err != nil || !reflect.DeepEqual(cfg, again) {
			t.Errorf("%s: resolving again changes the configuration: %v", c.new, err)
		}
	}
}

// Commands such as status run without the password, and must find the same state.
func TestDefaultNameNeedsNoSecret(t *testing.T) {
	cfg, err := parse([]byte(fourLines), &decoder{env: env(nil), optionalSecrets: true})
	if err != nil || cfg.Destinations[0].Name != "shop" {
		t.Errorf("got %+v, %v", cfg, err)
	}
}

func TestSinksOfDifferentKindsNeedNoNames(t *testing.T) {
	cfg, err := edited("false}]", "false}, {file: {path: f}}, {name: orders, kafka: {brokers: k}, mirror: false}]")
	if err != nil {
		t.Fatal(err)
	}
	sinks := cfg.Destinations[0].Sinks
	if got := fmt.Sprintln(sinks[0].Name, sinks[1].Name, sinks[2].Name); got != "pulsar file orders\n" {
		t.Errorf("the names are %s", got)
	}
	if _, err := edited("false}]", "false}, {name: pulsar, file: {path: f}}]"); !strings.Contains(fmt.Sprint(err), "sinks[1].name") {
		t.Errorf("a name that is another sink's default: %v", err)
	}
}

func TestSecondEntryNeedsTheNameOfTheFirst(t *testing.T) {
	alone, err := edited()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ end, second, key, first string }{
		{"false}]", "false}, {name: more, pulsar: {url: 'pulsar://other'}, mirror: false}]", "destinations[0].sinks[0].name", "pulsar: {"},
		{"false}]", "false}]\n  - {name: more, source: 'mysql://u@db/crm'}", "destinations[0].name", "start: "},
	} {
		_, err := edited(c.end, c.second)
		problem, line, _ := strings.Cut(fmt.Sprint(err), "keeps its position with ")
		if !strings.Contains(problem, c.key+": required") || strings.Contains(line, "\n") {
			t.Fatalf("got %v, want one error for %s", err, c.key)
		}
		separator := map[string]string{"pulsar: {": ", ", "start: ": "\n    "}[c.first]
		fixed, err := edited(c.end, c.second, c.first, line+separator+c.first)
		if err != nil {
			t.Fatal(err)
		}
		got, want := fixed.Destinations[0], alone.Destinations[0]
		if got.Name != want.Name || !reflect.DeepEqual(got.Sinks[0], want.Sinks[0]) {
			t.Errorf("%q changes the first entry:\n got %+v\nwant %+v", line, got, want)
		}
	}
}

func TestNameIsNotLostByAccident(t *testing.T) {
	if _, err := edited("start: snapshot", "name: ${EMPTY}"); !strings.Contains(fmt.Sprint(err), "destinations[0].name: required") {
		t.Errorf("an empty variable: got %v", err)
	}
	cfg, err := edited("start: snapshot", "tables: [crm.*]")
	if err != nil || !strings.Contains(fmt.Sprint(cfg.Warnings()), "name: shop") {
		t.Errorf("the advice to remove the URL's database must keep the name: %+v, %v", cfg, err)
	}
}
