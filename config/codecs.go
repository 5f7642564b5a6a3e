package config

// CanalJSON holds the options of the canal-json codec.
type CanalJSON struct {
	// Binary values as `latin1` (one character per byte, as in Canal) or `base64`.
	Binary string `yaml:"binary" enum:"latin1,base64" default:"latin1"`
	// ENUM and SET values as `ordinal` (index or bit mask) or `label`.
	Enum string `yaml:"enum" enum:"ordinal,label" default:"ordinal"`
}

// CanalProtobuf holds the options of the canal-protobuf codec.
type CanalProtobuf struct {
	// ENUM and SET values as `ordinal` (index or bit mask) or `label`.
	Enum string `yaml:"enum" enum:"ordinal,label" default:"ordinal"`
}

// Maxwell holds the options of the maxwell codec, under Maxwell's own names.
type Maxwell struct {
	// The key as a `hash` (JSON object) or an `array`.
	KeyFormat string `yaml:"kafka_key_format" enum:"hash,array" default:"hash"`
	// Include NULL columns.
	Nulls *bool `yaml:"output_nulls" default:"true"`
	// Include `xid`, and `commit` on a transaction's last row.
	CommitInfo *bool `yaml:"output_commit_info" default:"true"`
	// Include `xoffset` on the other rows.
	Xoffset *bool `yaml:"output_xoffset" default:"true"`
	// Include this [optional field](formats.md#maxwell).
	BinlogPosition bool `yaml:"output_binlog_position"`
	// Include this [optional field](formats.md#maxwell).
	GTIDPosition bool `yaml:"output_gtid_position"`
	// Include this [optional field](formats.md#maxwell).
	ServerID bool `yaml:"output_server_id"`
	// Include this [optional field](formats.md#maxwell).
	ThreadID bool `yaml:"output_thread_id"`
	// Include this [optional field](formats.md#maxwell).
	PrimaryKeys bool `yaml:"output_primary_keys"`
	// Include this [optional field](formats.md#maxwell).
	PrimaryKeyColumns bool `yaml:"output_primary_key_columns"`
	// Write zero dates as null.
	NullZeroDates bool `yaml:"output_null_zerodates"`

	// Saved hashes of this type predate these fields.

	// Include `query`, [the SQL behind the row](formats.md#the-sql-behind-a-row).
	RowQuery bool `yaml:"output_row_query" json:",omitzero" effect:"messages"`
	// Cut it after this many characters; 0 means no limit.
	// Default: `4096`.
	RowQueryMaxLength *int `yaml:"row_query_max_length" json:",omitzero" effect:"messages"` // nil is the default
}

// Debezium holds the options of the debezium and avro codecs, under Debezium's own names.
type Debezium struct {
	// The source name in messages, schema names and default topics.
	// Default: the pipeline's name.
	Prefix string `yaml:"topic.prefix"`
	// Include the schema in keys and values, as JsonConverter does. This adds several kilobytes per message. It is off
	// with `pulsar.schema: key_value`.
	// Default: `true`.
	Schemas *bool `yaml:"schemas.enable"`
	// DECIMAL as `precise` (Connect Decimal: the unscaled number in base64), `string` or `double`.
	Decimal string `yaml:"decimal.handling.mode" enum:"precise,string,double" default:"precise"`
	// `connect` uses milliseconds, and `isostring` [text](formats.md#debezium). Both limit TIME to one day.
	Time string `yaml:"time.precision.mode" enum:"adaptive_time_microseconds,microseconds,connect,isostring" default:"adaptive_time_microseconds"`
	// BIGINT UNSIGNED as `long` or `precise` (Connect Decimal). See
	// [values that do not fit](formats.md#values-that-do-not-fit).
	// Default: long, with a stop.
	BigintUnsigned string `yaml:"bigint.unsigned.handling.mode" enum:"long,precise"` // see WithModes
	// Binary values as `bytes`, `base64` (the same text, typed as a string), `base64-url-safe` or `hex`.
	Binary string `yaml:"binary.handling.mode" enum:"bytes,base64,base64-url-safe,hex" default:"bytes"`
	// For [values that do not fit](formats.md#values-that-do-not-fit), `warn` writes null, and `fail` stops the sink.
	// Default: warn, except in keys.
	Failure string `yaml:"event.converting.failure.handling.mode" enum:"warn,fail"` // see WithModes
	// `t` skips TRUNCATE events. `none` publishes them to the table's topic.
	// Default: `t`.
	Skipped string `yaml:"skipped.operations" enum:"t,none" json:",omitempty"` // "" is Debezium's default, t

	// `string` writes `Struct{id=7}`, like StringConverter.
	// Default: `json`; avro with a schema registry.
	KeyConverter string `yaml:"key.converter" enum:"json,string,avro"`
	// Include the schema in JSON keys.
	// Default: as schemas.enable; false for avro.
	KeySchemas *bool `yaml:"key.schemas.enable"` // nil follows Schemas
	// Use the bare value of this key column as the key, like `ExtractField$Key`.
	KeyField string `yaml:"key.field"`
	// `avro` replaces characters that Avro forbids in names with `_`, and `avro_unicode` with `_uXXXX`. The avro codec
	// treats `none` as `avro`.
	SchemaNames string `yaml:"schema.name.adjustment.mode" enum:"none,avro,avro_unicode" default:"none"`
	// The same for column names.
	FieldNames string `yaml:"field.name.adjustment.mode" enum:"none,avro,avro_unicode" default:"none"`
	// Publish [the row instead of the envelope](formats.md#unwrapped-rows), like ExtractNewRecordState.
	// Default: off.
	Unwrap *Unwrap `yaml:"unwrap" accepts:"bool"`

	// Saved hashes of this type predate these fields.

	// In JSON value schemas, give NOT NULL columns with `DEFAULT CURRENT_TIMESTAMP` [a default](formats.md#debezium).
	// Requires `auto_repair.after_alter`.
	TimestampDefaults bool `yaml:"timestamp_defaults" json:",omitzero"`
	// Write [schemas with which a JDBC sink follows migrations](formats.md#portable-schemas). This changes keys.
	// Requires `auto_repair.after_alter`.
	PortableSchemas bool `yaml:"portable_schemas" json:",omitzero"`
	// Write TINYINT(1) as a boolean; any number but 0 is true. Keys keep the number.
	Booleans bool `yaml:"booleans" json:",omitzero"`
	// Set `source.query` to [the SQL behind the row](formats.md#the-sql-behind-a-row).
	IncludeQuery bool `yaml:"include.query" json:",omitzero" effect:"messages"`
	// Cut it after this many characters; 0 means no limit.
	// Default: `4096`.
	RowQueryMaxLength *int `yaml:"row_query_max_length" json:",omitzero" effect:"messages"` // nil is the default

	// Write dates and times [as text](formats.md#dates-as-text).
	TimeFormats TimeFormats `yaml:"time_formats" json:",omitzero"`
}
