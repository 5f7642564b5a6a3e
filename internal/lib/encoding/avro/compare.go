package avro

import (
	"fmt"
	"slices"
	"strings"
)

// Change is a field whose type differs between two versions of a schema.
type Change struct {
	Field    string
	Old, New string // such as "int" or "decimal with scale 2"

	Backward bool // a reader with the new schema can read old data
	Forward  bool // a reader with the old schema can read new data

	// Unit means that both versions are compatible, but that the same number means
	// something else. Readers then see wrong values without an error.
	Unit bool
}

// String names the field and both types.
func (c Change) String() string {
	return fmt.Sprintf("column %s changed from %s to %s", c.Field, c.Old, c.New)
}

// fieldType is a field's Avro type, and the unit of its numbers if it has one.
type fieldType struct{ name, avro, unit string }

func (t fieldType) String() string {
	if t.unit == "" {
		return t.avro
	}
	return t.avro + " (" + t.unit + ")"
}

// Compare returns the changed fields of two record schemas, or of the rows in two
// envelopes. It returns nil if either is something else.
func Compare(oldDefinition, newDefinition string) (changes []Change) {
	old := rowFields(oldDefinition)
	for _, now := range rowFields(newDefinition) {
		i := slices.IndexFunc(old, func(f fieldType) bool { return f.name == now.name })
		if i < 0 || old[i] == now {
			continue
		}
		was := old[i]
		changes = append(changes, Change{Field: now.name, Old: was.String(), New: now.String(),
			Backward: promotes(was.avro, now.avro), Forward: promotes(now.avro, was.avro), Unit: was.unit != now.unit})
	}
	return changes
}

// UnitChanges describes the changes that registries accept although they alter values.
func UnitChanges(oldDefinition, newDefinition string) (texts []string) {
	for _, c := range Compare(oldDefinition, newDefinition) {
		if c.Unit && (c.Backward || c.Forward) {
			texts = append(texts, c.String())
		}
	}
	return texts
}

// UnitAdvice is the fix for the results of UnitChanges.
const UnitAdvice = "readers with another schema version see wrong values; update them or use a new topic; avro.types: stable prevents this"

// HasUnits reports whether UnitChanges could have a result for a new definition.
func HasUnits(definition string) bool {
	return strings.Contains(definition, `"scale":`) || strings.Contains(definition, `"io.debezium.time.`) || strings.Contains(definition, `"logicalType":`)
}

// Explain says why a schema is incompatible with a topic's latest one, or returns ""
// if no field is the reason. policy is the strictest one that accepts it: "BACKWARD",
// "FORWARD", or "" for none.
func Explain(latest, rejected string) (reason, policy string) {
	backward, forward := true, true
	var conflicts []string
	for _, c := range Compare(latest, rejected) {
		if backward, forward = backward && c.Backward, forward && c.Forward; !c.Backward || !c.Forward {
			conflicts = append(conflicts, c.String())
		}
	}
	switch reason = strings.Join(conflicts, ", "); {
	case backward:
		return reason, "BACKWARD"
	case forward:
		return reason, "FORWARD"
	}
	return reason, ""
}

var promotions = map[string][]string{
	"int": {"long", "float", "double"}, "long": {"float", "double"}, "float": {"double"}, "string": {"bytes"}, "bytes": {"string"},
}

// promotes reports whether Avro's schema resolution reads written data as another type.
func promotes(written, read string) bool {
	return written == read || slices.Contains(promotions[written], read)
}

var units = map[string]string{
	"io.debezium.time.Timestamp": "milliseconds", "org.apache.kafka.connect.data.Timestamp": "milliseconds",
	"io.debezium.time.MicroTimestamp": "microseconds", "io.debezium.time.MicroTime": "microseconds of a day",
	"org.apache.kafka.connect.data.Time": "milliseconds of a day",
	"io.debezium.time.Date":              "days", "org.apache.kafka.connect.data.Date": "days",
}

func rowFields(definition string) (fields []fieldType) {
	d, err := NewDecoder(definition)
	if err != nil {
		return nil
	}
	row := d.resolve(d.root)
	if len(row.Fields) > 1 && row.Fields[0].Name == "before" && row.Fields[1].Name == "after" {
		row = d.resolve(&row.Fields[0].Type)
	}
	for i := range row.Fields {
		t := d.resolve(&row.Fields[i].Type)
		name, _ := t.Props["connect.name"].(string)
		f := fieldType{row.Fields[i].Name, t.Type, units[name]}
		if t.LogicalType == "decimal" {
			f.unit = fmt.Sprintf("decimal with scale %d", t.Scale)
		}
		fields = append(fields, f)
	}
	return fields
}

// Signature lists the fields of a record schema with their types and units. Unlike
// the definition, it does not depend on how a registry formats that.
func Signature(definition string) string {
	var b strings.Builder
	for _, f := range rowFields(definition) {
		fmt.Fprintf(&b, "%s %s;", f.name, f)
	}
	return b.String()
}
