package factory

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/sink/pulsar"
)

// codecID lists every option that changes a codec's output. Its JSON is stored
// in cursors and hashed into the fingerprint, so the names and the order of all
// fields in this file are frozen. Append new fields with omitempty.
//
// The JSON of the types from package config is frozen too, so a new key there needs the option
// omitzero, and nothing in this file.
type codecID struct {
	Name        string                `json:"name"`
	TimeZone    string                `json:"time_zone"`
	CanalJSON   *config.CanalJSON     `json:"canal_json,omitempty"`
	CanalPB     *config.CanalProtobuf `json:"canal_protobuf,omitempty"`
	Maxwell     *config.Maxwell       `json:"maxwell,omitempty"`
	Debezium    *config.Debezium      `json:"debezium,omitempty"`
	Definitions bool                  `json:"ddl_definitions,omitempty"`
	Flat        *config.Flat          `json:"flat,omitempty"`
	Registry    *registryID           `json:"registry,omitempty"`
	StableTypes bool                  `json:"stable_types,omitempty"`
	KeyValue    bool                  `json:"key_value,omitempty"`
	KeyOffsets  bool                  `json:"key_offsets,omitempty"`
}

// emptyOptions matches the options that an identity omits while they are empty. Their fields cannot
// say omitempty, because the saved hashes of mirrors include them. The list is complete for good.
// It cannot match within a string, where each quote has a backslash.
var emptyOptions = regexp.MustCompile(`,"(KeyConverter|KeySchemas|KeyField|SchemaNames|FieldNames|Unwrap|Fields|Headers|Metadata|Time|Datetime|Timestamp)":(""|null|\[])|,"KeepSchemaName":false`)

// text returns the stored form.
func (id *codecID) text() (string, error) {
	b, err := json.Marshal(id)
	text := emptyOptions.ReplaceAllString(string(b), "")
	return strings.Replace(text, `{"Date":"",`, "{", 1), err // the same, for the first member of TimeFormats
}

// registryID lets a replay find the registry after the sink has stopped using Avro.
type registryID struct {
	URL             []string `json:"URL"`
	AutoRegister    bool     `json:"AutoRegister"`
	SubjectStrategy string   `json:"SubjectStrategy"`
}

// replace changes a value that equals old.
func replace(value *string, old, with string) {
	if *value == old {
		*value = with
	}
}

func identifyDebezium(d config.Debezium) *config.Debezium {
	d.IncludeQuery, d.RowQueryMaxLength = false, nil // saved as Recipe.RowQueryLength
	replace(&d.KeyConverter, "json", "")
	replace(&d.SchemaNames, "none", "")
	replace(&d.FieldNames, "none", "")
	return new(d.WithModes())
}

// restoreDebezium reverses identifyDebezium. The saved options do not show whether a default was
// explicit, which waives a safeguard, so the current options decide that.
func restoreDebezium(d, current config.Debezium) config.Debezium {
	replace(&d.KeyConverter, "", "json")
	replace(&d.SchemaNames, "", "none")
	replace(&d.FieldNames, "", "none")
	if current.BigintUnsigned != "long" {
		replace(&d.BigintUnsigned, "long", "")
	}
	if current.Failure != "warn" {
		replace(&d.Failure, "warn", "")
	}
	return d
}

// identify returns the stored identity of the codec of s.
func identify(s *config.Sink) (string, error) {
	id := codecID{Name: s.Codec, TimeZone: s.TimeZone, KeyValue: s.UsesKeyValue(), KeyOffsets: keyOffsets(s)}
	switch s.Codec {
	case "canal-json":
		id.CanalJSON = &s.CanalJSON
	case "canal-protobuf":
		id.CanalPB = &s.CanalProtobuf
	case "maxwell":
		id.Maxwell, id.Definitions = new(s.Maxwell), *s.Definitions
		id.Maxwell.RowQuery, id.Maxwell.RowQueryMaxLength = false, nil // saved as Recipe.RowQueryLength
	case "debezium", "avro":
		id.Definitions = *s.Definitions
		id.Debezium = identifyDebezium(s.Debezium)
	case "flat":
		id.Flat = &s.Flat
	}
	id.StableTypes = s.AvroTypes() == "stable"
	if r := s.Avro.Registry; r != nil && s.Codec == "avro" {
		id.Registry = &registryID{r.URL, *r.AutoRegister, r.SubjectStrategy}
	}
	return id.text()
}

// restoreCodec sets the codec options of s from a stored identity.
func restoreCodec(s *config.Sink, text string) error {
	var id codecID
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&id); err != nil {
		return fmt.Errorf("%w: codec %q: %w", bridge.ErrRecipe, text, err)
	}
	s.Codec, s.TimeZone, s.Definitions = id.Name, id.TimeZone, &id.Definitions
	s.KeyOffsets = &id.KeyOffsets
	s.CanalJSON = *cmp.Or(id.CanalJSON, &s.CanalJSON)
	s.CanalProtobuf = *cmp.Or(id.CanalPB, &s.CanalProtobuf)
	s.Maxwell = *cmp.Or(id.Maxwell, &s.Maxwell)
	s.Flat = *cmp.Or(id.Flat, &s.Flat)
	if id.Debezium != nil {
		s.Debezium = restoreDebezium(*id.Debezium, s.Debezium)
	}
	if s.Avro.Registry, s.Avro.Types = nil, "declared"; id.StableTypes {
		s.Avro.Types = "stable"
	}
	if r := id.Registry; r != nil {
		s.Avro.Registry = &config.Registry{URL: r.URL, AutoRegister: &r.AutoRegister, SubjectStrategy: r.SubjectStrategy}
	}
	if s.Pulsar != nil && id.KeyValue != s.UsesKeyValue() {
		s.Pulsar = new(*s.Pulsar)
		s.Pulsar.Producer = pulsar.ProducerWire
		s.Pulsar.Schema = "json" // the other values are not saved, and the topics of each accept this one
		if id.KeyValue {
			s.Pulsar.Schema = "key_value"
		}
	}
	if again, err := identify(s); err != nil || again != text {
		return fmt.Errorf("%w: this version has no codec %s", bridge.ErrRecipe, text)
	}
	return nil
}

// WithCodec returns a copy of a sink that has the codec and the options of a saved codec ID.
func WithCodec(s *config.Sink, id string) (*config.Sink, error) {
	earlier := *s
	return &earlier, restoreCodec(&earlier, id)
}
