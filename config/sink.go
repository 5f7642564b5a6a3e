package config

// Sink publishes a destination's changes to Kafka, Pulsar or a file.
type Sink struct {
	// Identifies the saved position and the producer, so a renamed sink is a new one. Sinks of the same kind each need one.
	// Give the first its default, so that it keeps its position.
	// Default: its kind: kafka, pulsar or file.
	Name string `yaml:"name" effect:"messages"`
	// Where to publish. Set exactly one of [Kafka](#kafka), [Pulsar](#pulsar) and [file](#file).
	Kafka *Kafka `yaml:"kafka"`
	// Where to publish. Set exactly one of [Kafka](#kafka), [Pulsar](#pulsar) and [file](#file).
	Pulsar *Pulsar `yaml:"pulsar"`
	// Where to publish. Set exactly one of [Kafka](#kafka), [Pulsar](#pulsar) and [file](#file).
	File *File `yaml:"file"`
	// The [message format](formats.md).
	Codec string `yaml:"codec" enum:"canal-json,canal-protobuf,maxwell,debezium,flat,avro" default:"canal-json" effect:"rows"`
	// Options of the codec with this name.
	CanalJSON CanalJSON `yaml:"canal_json" effect:"rows"`
	// Options of the codec with this name.
	CanalProtobuf CanalProtobuf `yaml:"canal_protobuf" effect:"rows"`
	// Options of the codec with this name.
	Maxwell Maxwell `yaml:"maxwell" effect:"rows"`
	// Options of the codec with this name.
	Debezium Debezium `yaml:"debezium" effect:"rows"`
	// Options of the codec with this name.
	Flat Flat `yaml:"flat" effect:"rows"`
	// Options of the codec with this name.
	Avro Avro `yaml:"avro" effect:"rows"`
	// [Time zone of TIMESTAMP values](formats.md#servers-outside-utc). For debezium and avro, another zone needs
	// `debezium.time_formats.timestamp`.
	TimeZone string `yaml:"time_zone" default:"UTC" effect:"rows"`
	// Add the UTC offset to keys in [a repeated hour](formats.md#the-repeated-hour), except with debezium and avro.
	// Default: true if `time_zone` has set its clocks back since 2000, and there is no `compatibility`.
	KeyOffsets *bool `yaml:"key_offsets" effect:"rows" implied:"false" empty:"error"` // stays nil if omitted
	// Template, which may also use `{destination}`. The default starts with `persistent://public/default/` on Pulsar,
	// and includes `topic.prefix` for debezium and avro.
	// Default: `{schema}.{table}`.
	Topic string `yaml:"topic" effect:"rows"`
	// Topic for [DDL statements](formats.md#ddl); may use `{destination}`.
	// Default: off.
	DDLTopic string `yaml:"ddl_topic" effect:"messages"`
	// `captured` publishes statements on the sink's tables (by old or new name) or their databases, and statements
	// that name no table or cannot be parsed. `all` publishes every statement.
	DDL string `yaml:"ddl" enum:"captured,all" default:"captured" effect:"messages"`
	// Include table definitions: Maxwell's `def` and `old`, or Debezium's `tableChanges[].table`.
	// Default: `false`; true for maxwell, debezium and avro with `ddl_topic`.
	Definitions *bool `yaml:"ddl_definitions" effect:"rows"`
	// `primary_key`; `table` for one key per table; or `none`.
	Key string `yaml:"key" enum:"primary_key,table,none" default:"primary_key" effect:"rows"`
	// Custom keys for some tables.
	KeyColumns []KeyColumns `yaml:"key_columns" effect:"rows"`
	// For tables without a primary key. `unique` uses a unique NOT NULL key. `legacy` uses only a key that the binlog
	// metadata names. `auto` means `unique` for a sink that has never published; other sinks keep their rule.
	KeyRule string `yaml:"key_rule" enum:"auto,unique,legacy" default:"auto" effect:"rows"`
	// Reproduce another tool's [topic names and key bytes](../guide/migrating.md#keys-and-topics). Changing it can move
	// keys.
	Compatibility string `yaml:"compatibility" enum:"none,debezium,maxwell" default:"none" effect:"rows"`
	// [Name the table in each key](../guide/rules.md#tables-that-share-a-topic). Routes have their own setting. The
	// default is false for maxwell and with `compatibility`.
	// Default: true if `topic` can merge tables, and messages are flat or have tombstones.
	UniqueKeys *bool `yaml:"unique_keys" effect:"rows" implied:"false" empty:"error"` // stays nil if omitted; see KeyRoute
	// When an update changes the key, `split` publishes a delete and an insert. `update` publishes one message under
	// the new key, and only a mirror with tombstones deletes the old key.
	KeyChange string `yaml:"key_change" enum:"split,update" default:"split" effect:"rows"`
	// Follow each delete with a null-valued message, for compacted topics.
	// Default: `false`; true for debezium and avro envelopes, for delete modes that need it, and with `mirror`, [except for some unwrapped rows](formats.md#unwrapped-rows).
	Tombstones *bool `yaml:"tombstones" effect:"rows" empty:"error"`
	// Drop [updates that change nothing that the sink publishes](../guide/rules.md#filter-rows).
	SkipUnchanged bool `yaml:"skip_unchanged" effect:"messages"`
	// For [large messages](#large-messages): `stop`, send a [`stub`](formats.md#stubs), `split` them into
	// [parts](formats.md#parts), or with `dead_letter` send a stub and
	// [the full message elsewhere](formats.md#dead-letters).
	Oversize string `yaml:"oversize" enum:"stop,stub,split,dead_letter" default:"stop" effect:"rows"`
	// Limit on key, value and headers before compression, plus 96 bytes per message and 16 per header.
	// Default: the topic's limit.
	MaxMessage Bytes `yaml:"max_message_bytes" effect:"rows"`
	// Topic template, required with `oversize: dead_letter`. Messages above this topic's own limit are split.
	DeadLetter string `yaml:"dead_letter_topic" effect:"messages"`
	// [Message headers](formats.md#topics-keys-and-headers). Numbers are decimal text.
	Headers *[]string `yaml:"headers" enum:"seq,gtid,row,destination,schema,table,op,position,commit_time,epoch,tables" default:"[seq, gtid, row, tables]" effect:"messages"`
	// Table patterns that narrow the pipeline's `tables`.
	// Default: all captured.
	Tables []string `yaml:"tables" effect:"messages"`
	// Encoders in addition to the publisher, which also encodes. With 0, the total is one per CPU, at most four.
	// Default: `0`.
	Workers int `yaml:"workers" effect:"tuning"`
	// Limit on unacknowledged messages.
	Window Bytes `yaml:"window" default:"8MiB" effect:"tuning"`

	// [Column rules](../guide/rules.md#mask-a-column).
	Columns []ColumnRule `yaml:"columns" effect:"rows"`
	// [Topics for some tables](../guide/rules.md#choose-topics-and-partitions).
	Routes []Route `yaml:"routes" effect:"rows"`
	// [Partitioning rules](../guide/rules.md#choose-topics-and-partitions).
	Partitioning []PartitionRule `yaml:"partitioning" effect:"rows"`
	// [Row and operation filters](../guide/rules.md#filter-rows).
	Filters []FilterRule `yaml:"filters" effect:"rows"`
	// [Outbox tables](formats.md#outbox).
	Outbox []Outbox `yaml:"outbox" effect:"messages"`

	// [Constant headers](formats.md#extra-headers) for every message.
	ExtraHeaders map[string]string `yaml:"extra_headers" effect:"messages"`

	// Publish [partial rows](formats.md#partial-rows), because consumers merge them.
	AllowPartialRows bool `yaml:"allow_partial_rows" effect:"messages"`

	// Let a first start publish its snapshot to [topics that have another tool's messages](../guide/failures.md#used-topics).
	AllowUsedTopics bool `yaml:"allow_used_topics" effect:"tuning"`

	// [Repair the topics automatically](../guide/mirrors.md).
	// Default: on with `mirror`.
	AutoRepair *AutoRepair `yaml:"auto_repair" effect:"tuning" accepts:"bool" empty:"error"`
	// `true` gives a [mirror](../guide/mirrors.md), and `false` a change log. Under `start: snapshot`, a Kafka or
	// Pulsar sink [must choose](../guide/mirrors.md#snapshot-or-mirror).
	Mirror bool `yaml:"mirror" effect:"rows"` // for a change log under StartSnapshot, set DisableAutoRepair
	// A mirror's [deadline for erasure](../guide/erasure.md); `0` means none.
	// Default: seven days with `mirror`.
	EraseWithin Duration `yaml:"erase_within" effect:"tuning"` // stays 0 if omitted; see ErasureDeadline
	// [Heartbeats](formats.md#heartbeats).
	// Default: off.
	Heartbeat *Heartbeat `yaml:"heartbeat" effect:"messages" accepts:"bool"`
	// [Transaction metadata](formats.md#transaction-metadata).
	// Default: off.
	Transactions *Transactions `yaml:"transactions" effect:"messages" accepts:"bool"`

	// DisableAutoRepair stands for "auto_repair: false". Under [StartSnapshot], a Kafka or Pulsar sink
	// must say whether it is a mirror. A false Mirror looks like no answer, so a change log sets this field.
	DisableAutoRepair bool `yaml:"-" diff:"auto_repair.off" effect:"local"`

	mirror  mirrorState
	implied impliedDefaults
}

// Values of Sink.KeyRule, which chooses the message key of a table that has no
// primary key.
const (
	KeyRuleAuto   = "auto"   // unique for a sink that has never published; other sinks keep their rule
	KeyRuleUnique = "unique" // a unique key whose columns are NOT NULL
	KeyRuleLegacy = "legacy" // only a key that the binlog metadata names
)

// Values of Sink.Compatibility, which names the tool whose topic names and key
// bytes a sink reproduces exactly.
const (
	CompatibleNone     = "none"
	CompatibleDebezium = "debezium"
	CompatibleMaxwell  = "maxwell"
)

// KeyColumns names the key columns of the tables that a pattern matches.
type KeyColumns struct {
	// A table pattern.
	// Required.
	Table string `yaml:"table"`
	// Column names, in any letter case. A missing column stops the sink.
	// Required.
	Columns []string `yaml:"columns"`
}
