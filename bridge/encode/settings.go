package encode

import (
	"strings"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/config"
)

// Settings are a sink's output settings: they determine which messages a row produces, and where
// those go. Their JSON is saved and hashed, so the names and the order of the fields are frozen.
// Append a new field, and omit it when its value matches the earlier behavior. Save it under the name
// of its key, whose declared effect then says whether a change voids the proofs of a mirror.
type Settings struct {
	Version     int          `json:"v"`
	Rule        string       `json:"rule"`               // version of the rules that number messages
	Delivery    string       `json:"delivery,omitempty"` // sink type and delivery mode; selects the sink used for a replay
	CodecID     string       `json:"codec"`              // the codec's name and options
	Destination string       `json:"destination"`
	Tables      []string     `json:"tables,omitempty"`       // tables that the destination captures
	AllVersions bool         `json:"all_versions,omitempty"` // system_versioned is raw
	Filter      string       `json:"filter,omitempty"`       // the sink's own patterns, separated by commas
	Topic       string       `json:"topic"`                  // template with {destination}, {schema} and {table}
	DDLTopic    string       `json:"ddl_topic,omitempty"`    // template with {destination}; DDL goes to its partition 0
	DDL         string       `json:"ddl,omitempty"`
	Key         string       `json:"key"`
	KeyColumns  []KeyColumns `json:"key_columns,omitempty"` // exceptions to Key; the first entry that matches a table decides
	KeyRule     string       `json:"key_rule,omitempty"`    // see bridge.KeyRule
	KeyChange   string       `json:"key_change"`
	Tombstones  bool         `json:"tombstones,omitempty"` // a message without a value follows each delete that has a key

	// These settings are saved only if size affects the output, so not under StopOversize.
	Oversize        string   `json:"oversize,omitempty"`
	MaxMessageBytes int      `json:"max_message_bytes,omitempty"` // limit on sink.Message.Framed; 0 means the topic's limit
	DeadLetterTopic string   `json:"dead_letter_topic,omitempty"` // template like Topic
	Headers         []string `json:"headers,omitempty"`           // a codec.KeyLinker adds its own, and truncate messages always have op

	Rules     transform.Rules `json:"rules,omitzero"`      // hash secrets are never encoded
	Semantics int             `json:"semantics,omitempty"` // version of the meaning of Tables, Filter and Rules

	Transactions *Transactions `json:"transactions,omitempty"`

	// DeclaredPeriods means that the file has system_versioned: current. The default is not
	// stored; see state.LoadCurrentRows.
	DeclaredPeriods bool `json:"declared_periods,omitempty"`

	// Compatibility is "" or the profile of the tool whose topic names and key bytes the
	// sink reproduces. The codec must write exact keys.
	Compatibility string `json:"compatibility,omitempty"`

	// SkipUnchanged omits updates that change no published, key or partition column.
	SkipUnchanged bool `json:"skip_unchanged,omitempty"`

	// RowQueryLength is how many characters of the SQL behind a row the codec gets. The source
	// must keep as many. It has no effect together with column rules or filters.
	RowQueryLength int `json:"row_query_length,omitempty"`

	// ExtraHeaders are constants that every message gets. They are saved only if Headers are.
	ExtraHeaders map[string]string `json:"extra_headers,omitempty"`

	// OldKeyTombstones means that under UpdateKeyChange, a tombstone for the old key precedes the update.
	OldKeyTombstones bool `json:"old_key_tombstones,omitempty"`
}

// profiles has the current version of each value of config.Sink.Compatibility.
var profiles = map[string]string{config.CompatibleDebezium: DebeziumProfile, config.CompatibleMaxwell: MaxwellProfile}

// NewSettings returns the output settings of a validated sink. The caller adds Delivery,
// CodecID, Rules, Transactions and OldKeyTombstones, which depend on the kinds of the sink and the codec.
func NewSettings(d *config.Destination, s *config.Sink) Settings {
	var columns []KeyColumns
	for _, k := range s.KeyColumns {
		columns = append(columns, KeyColumns{Tables: []string{k.Table}, Columns: k.Columns})
	}
	return Settings{
		Destination: d.Name, Tables: d.Tables, Filter: strings.Join(s.Tables, ","),
		AllVersions: d.Versioned == config.VersionedRaw, DeclaredPeriods: d.Versioned == config.VersionedCurrent,
		Topic: s.Topic, DDLTopic: s.DDLTopic, DDL: s.DDL,
		Key: s.Key, KeyColumns: columns, KeyRule: s.KeyRule, KeyChange: s.KeyChange,
		Oversize: s.Oversize, MaxMessageBytes: int(s.MaxMessage), DeadLetterTopic: s.DeadLetter,
		Headers: *s.Headers, ExtraHeaders: s.ExtraHeaders,
		Tombstones: *s.Tombstones, SkipUnchanged: s.SkipUnchanged,
		Compatibility: profiles[s.Compatibility], RowQueryLength: s.RowQueryLength(),
	}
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
