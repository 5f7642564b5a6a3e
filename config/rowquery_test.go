package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestRowQueryRefusesRules(t *testing.T) {
	const (
		file    = "destinations: [{name: shop, source: {address: 'a:1', user: u}, sinks: [{name: out, file: {path: x}, %s}], %s}]"
		maxwell = "codec: maxwell, maxwell: {output_row_query: true}, "
		columns = "columns: [{table: a.b, exclude: [c]}]"
	)
	for _, c := range []struct{ sink, destination, want string }{
		{maxwell + columns, "", "sink's column rules"},
		{maxwell, columns, "pipeline's column rules"},
		{maxwell + "filters: [{table: a.b, where: c > 1}]", "", "sink's filters"},
		{"codec: avro, avro: {registry: {url: 'a:1'}}, debezium: {include.query: true}, " + columns, "", "debezium.include.query:"},
		{"codec: debezium, debezium: {include.query: true, row_query_max_length: -1}", "", "debezium.row_query_max_length:"},
	} {
		_, err := Parse(fmt.Appendf(nil, file, c.sink, c.destination), env(nil))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
