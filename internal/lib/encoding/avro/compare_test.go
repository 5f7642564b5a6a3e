package avro

import (
	"strings"
	"testing"
)

func TestExplain(t *testing.T) {
	row := func(avroType string) string {
		return `{"type":"record","name":"Value","fields":[{"name":"id","type":"int"},{"name":"x","type":["null",` + avroType + `],"default":null}]}`
	}
	const cents, finer = `{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}`, `{"type":"bytes","logicalType":"decimal","precision":9,"scale":4}`
	for _, c := range []struct{ old, new, reason, policy, units string }{
		{`"int"`, `"long"`, "column x changed from int to long", "BACKWARD", ""},
		{`"double"`, `"float"`, "column x changed from double to float", "FORWARD", ""},
		{`"string"`, `"int"`, "column x changed from string to int", "", ""},
		{cents, finer, "", "BACKWARD", "column x changed from bytes (decimal with scale 2) to bytes (decimal with scale 4)"},
		{cents, strings.Replace(cents, "9", "12", 1), "", "BACKWARD", ""},
	} {
		reason, policy := Explain(row(c.old), row(c.new))
		if units := strings.Join(UnitChanges(row(c.old), row(c.new)), ";"); reason != c.reason || policy != c.policy || units != c.units {
			t.Errorf("%s to %s: got %q, %q, %q", c.old, c.new, reason, policy, units)
		}
	}
}
