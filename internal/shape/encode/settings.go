package encode

import "github.com/binlogmq/binlogmq/internal/shape/transform"

// Settings are a sink's output settings. Their JSON is saved and hashed, so a new
// field must be omitted when its value matches the earlier behavior. Fields without
// a comment have the meaning of those in bridge.Options.
type Settings struct {
	Version     int          `json:"v"`
	Rule        string       `json:"rule"`               // version of the rules that number messages
	Delivery    string       `json:"delivery,omitempty"` // sink type and delivery mode
	Codec       string       `json:"codec"`
	Destination string       `json:"destination"`
	Tables      []string     `json:"tables,omitempty"`
	AllVersions bool         `json:"all_versions,omitempty"`
	Filter      string       `json:"filter,omitempty"`
	Topic       string       `json:"topic"`
	DDLTopic    string       `json:"ddl_topic,omitempty"`
	DDL         string       `json:"ddl,omitempty"` // "" means all (the original behavior) or no DDL topic
	Key         string       `json:"key"`
	KeyColumns  []KeyColumns `json:"key_columns,omitempty"`
	KeyRule     string       `json:"key_rule,omitempty"` // empty if the sink's state decides
	KeyChange   string       `json:"key_change"`
	Tombstones  bool         `json:"tombstones,omitempty"`

	// Size-related settings, saved only if size affects the output.
	Oversize        string   `json:"oversize,omitempty"`
	MaxMessageBytes int      `json:"max_message_bytes,omitempty"`
	DeadLetterTopic string   `json:"dead_letter_topic,omitempty"`
	Headers         []string `json:"headers,omitempty"`

	Rules     transform.Rules `json:"rules,omitzero"`      // hash secrets are never encoded
	Semantics int             `json:"semantics,omitempty"` // version of the meaning of Tables, Filter and Rules

	Transactions *Transactions `json:"transactions,omitempty"`

	DeclaredPeriods bool `json:"declared_periods,omitempty"`

	Compatibility string `json:"compatibility,omitempty"`

	SkipUnchanged bool `json:"skip_unchanged,omitempty"`

	RowQueryLength int `json:"row_query_length,omitempty"`

	ExtraHeaders map[string]string `json:"extra_headers,omitempty"` // saved only if Headers are
}

// compatible reports whether topics and keys are exactly those of the tool that the codec follows.
func (s *Settings) compatible() bool { return s.Compatibility != "" }

// KeyColumns names the key columns of some tables, in key order.
type KeyColumns struct {
	Tables  []string `json:"tables"` // patterns in tablefilter syntax
	Columns []string `json:"columns"`
}

// Transactions configures transaction metadata: a BEGIN and an END message for
// each source transaction.
type Transactions struct {
	Topic   string  `json:"topic"`           // template with {destination}
	Empty   bool    `json:"empty,omitempty"` // include transactions without published rows
	Schemas Schemas `json:"schemas,omitzero"`
}

// Schemas says which parts of heartbeats and transaction metadata include their
// Kafka Connect schema.
type Schemas struct {
	Key   bool `json:"key,omitempty"`
	Value bool `json:"value,omitempty"`

	// Alternatives to JSON.
	AvroKey   bool `json:"avro_key,omitempty"`
	AvroValue bool `json:"avro_value,omitempty"`
	StringKey bool `json:"string_key,omitempty"` // as StringConverter writes it
}
