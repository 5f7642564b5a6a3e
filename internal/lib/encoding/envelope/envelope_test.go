package envelope

import (
	"strings"
	"testing"
)

func TestParseAll(t *testing.T) {
	for spec, want := range map[string]Field{
		"op": {Op, "__op"}, " source.ts_ms ": {Millis, "__source_ts_ms"}, "db:x": {Database, "__x"},
		"id": {TransactionID, "__id"}, "data_collection_order": {TableOrder, "__data_collection_order"},
	} {
		if got, err := Parse(spec, "__"); got != want {
			t.Errorf("%s: got %v (%v), want %v", spec, got, err, want)
		}
	}
	for _, list := range []string{"", "lsn", "source.id", "db:a:b", "op,db:op", "op:taken"} {
		if fields, err := ParseAll(strings.Split(list, ","), "", "taken"); err == nil {
			t.Errorf("%q is accepted as %v", list, fields)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("source.db:x")
	f.Fuzz(func(t *testing.T, spec string) {
		if field, err := Parse(spec, ""); err == nil && (field.Name == "" || field.Kind > TableOrder) {
			t.Errorf("got %v", field)
		}
	})
}
