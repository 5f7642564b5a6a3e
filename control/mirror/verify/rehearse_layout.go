package verify

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/avro"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

// offerNewest keeps the pair with the newest message, and frees the raw messages of the others.
// Only that one says what the old tool publishes today: older ones may be from before an ALTER TABLE.
func (e *evidence) offerNewest(p *pair) {
	if p.ours != nil && (e.newest == nil || p.theirs.time >= e.newest.theirs.time) {
		e.newest = &pair{theirs: new(*p.theirs), ours: new(*p.ours)}
	}
	p.theirs.record = nil
	if p.ours != nil {
		p.ours.record = nil
	}
}

// compareLayouts compares the fields and schemas of the newest pair.
func (e *evidence) compareLayouts(ctx context.Context) (err error) {
	if e.newest == nil {
		return nil
	}
	theirs, ours := e.newest.theirs, e.newest.ours
	f := e.env.format
	// Only their schemas differ, so this shows no value that the sink would hide.
	if theirs.keyText == ours.keyText && string(theirs.key) != string(ours.key) {
		e.noteLayout(kindKey, "", string(theirs.key), string(ours.key), keySettings)
	}
	theirValue := theirs.record.Value
	if f.avro != nil {
		if theirValue, err = e.compareAvro(ctx); err != nil {
			return err
		}
	}
	theirLayout, ourLayout := parseLayout(theirValue, theirs.row), parseLayout(ours.record.Value, ours.row)
	if f.omitsNulls { // an absent field may be NULL
		for _, field := range ours.row {
			if field.IsNull() && !theirLayout.fields[string(field.Name)] {
				delete(ourLayout.fields, string(field.Name))
			}
		}
	}
	e.compareFields(theirLayout, ourLayout)
	e.compareSchemas(theirLayout.schema, ourLayout.schema)
	return nil
}

// noteLayout records a difference that all messages have.
func (e *evidence) noteLayout(kind, column, theirs, ours, setting string) {
	if theirs == ours {
		return
	}
	if c := e.columns[column]; c != nil && kind == kindSchema {
		setting = settingFor(&e.env.format.Format, c)
	}
	theirs, ours = excerpts(theirs, ours)
	e.layout = append(e.layout, Mismatch{Kind: kind, Column: column, Old: theirs, New: ours, Setting: setting})
}

// compareAvro compares the types in the schemas, and returns the old tool's value as JSON.
// Values may get a new version, but a key with another schema gets another ID, and so other bytes.
func (e *evidence) compareAvro(ctx context.Context) ([]byte, error) {
	f := e.env.format
	topic := e.table.result.Topic
	record := e.newest.theirs.record
	to, err := f.shaped.Preview(ctx, &event.Event{Table: e.table.definition}, nil)
	if err != nil {
		return nil, err
	}
	if e.env.sink.Kafka != nil { // Pulsar's keys have no ID
		e.noteLayout(kindKey, "", sortedJSON(f.avro.Definition(topic, record.Key, nil)), sortedJSON(to.Schemas.Key.Definition), keySettings)
	}
	for _, c := range avro.Compare(f.avro.Definition(topic, record.Value, record.SchemaVersion), to.Schemas.Value.Definition) {
		e.noteLayout(kindSchema, c.Field, c.Old, c.New, "")
	}
	return f.avro.Value(ctx, topic, record.Value, record.SchemaVersion)
}

// sortedJSON undoes a registry's formatting.
func sortedJSON(text string) string {
	var value any
	_ = json.Unmarshal([]byte(text), &value) // "" is no schema
	sorted, _ := json.Marshal(value)
	return string(sorted)
}

// messageLayout is the shape of a message value.
type messageLayout struct {
	fields      map[string]bool // of the envelope and of the row
	schema      *connectField   // nil unless the message carries it
	isBootstrap bool            // Maxwell gives such a row no position
}

// connectField is a node of a Kafka Connect schema, without its default and version.
type connectField struct {
	Field, Type, Name string
	Optional          bool
	Parameters        map[string]string
	Fields            []connectField
}

// varyingFields are in only some messages of a tool, or depend on its version.
var varyingFields = []string{"ts_ms", "ts_us", "ts_ns", "transaction", "old", "xid", "xoffset", "commit", "query", "comment"}

func parseLayout(value []byte, row []message.Field) messageLayout {
	l := messageLayout{fields: map[string]bool{}}
	var members map[string]json.RawMessage
	_ = json.Unmarshal(value, &members) // protobuf has only the fields of its row
	if payload := members["payload"]; len(members) == 2 && json.Unmarshal(members["schema"], &l.schema) == nil {
		members = nil
		_ = json.Unmarshal(payload, &members)
	}
	l.isBootstrap = string(members["type"]) == `"bootstrap-insert"`
	for name := range members {
		l.fields[name] = !slices.Contains(varyingFields, name)
	}
	for _, f := range row {
		l.fields[string(f.Name)] = true
	}
	return l
}

var presence = map[bool]string{true: "present", false: "absent"}

func (e *evidence) compareFields(theirs, ours messageLayout) {
	names := maps.Clone(theirs.fields)
	maps.Copy(names, ours.fields)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		isColumn := e.columns[name] != nil || e.env.columnOf(e.table, []byte(name)) >= 0
		setting := "columns"
		switch f := e.env.format; {
		case isColumn:
		case theirs.isBootstrap:
			continue
		case f.Connect:
			setting = "debezium.unwrap"
		case f.Envelope == message.Maxwell:
			setting = "maxwell.output_*"
		}
		e.noteLayout(kindField, name, presence[theirs.fields[name]], presence[ours.fields[name]], setting)
	}
}

func (e *evidence) compareSchemas(theirs, ours *connectField) {
	if theirs == nil || ours == nil {
		e.noteLayout(kindSchema, "", presence[theirs != nil], presence[ours != nil], "debezium.schemas.enable")
		return
	}
	e.noteLayout(kindSchema, "", theirs.Name, ours.Name, "debezium.topic.prefix or debezium.schema.name.adjustment.mode")
	if e.env.format.Envelope == message.Debezium {
		theirs, ours = cmp.Or(theirs.field("after"), theirs), cmp.Or(ours.field("after"), ours)
	}
	for _, field := range ours.Fields {
		if old := theirs.field(field.Field); old != nil {
			e.noteLayout(kindSchema, field.Field, old.String(), field.String(), "")
		}
	}
}

func (f *connectField) field(name string) *connectField {
	return lists.Find(f.Fields, func(f connectField) bool { return f.Field == name })
}

// String omits the values of an ENUM, in which Debezium escapes commas.
func (f *connectField) String() string {
	words := []string{f.Type, f.Name}
	if f.Optional {
		words = append(words, "optional")
	}
	for _, name := range slices.Sorted(maps.Keys(f.Parameters)) {
		if name != "allowed" {
			words = append(words, name+"="+f.Parameters[name])
		}
	}
	return strings.Join(lists.Delete(words, ""), " ")
}
