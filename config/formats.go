package config

import (
	"maps"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/encoding/envelope"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/headername"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/pgname"
)

// Flat holds the options of the flat codec.
type Flat struct {
	// `tombstone` publishes the key with a null value. `flag` publishes the old row, and adds `__deleted` to all rows.
	// `drop` publishes nothing.
	Deletes string `yaml:"deletes" enum:"tombstone,flag,drop" default:"tombstone"`
	// [Fields](formats.md#flat) to add after the columns.
	Metadata []string `yaml:"metadata" enum:"op,database,table,ts_ms,gtid,position,row,server_id"`
	// Prefix of the added fields; may be empty.
	Prefix *string `yaml:"prefix" default:"__"`
	// DECIMAL as an exact `number`, or as a `string` for consumers that parse numbers as doubles.
	Decimal string `yaml:"decimal" enum:"number,string" default:"number"`

	// Saved hashes of this type predate these fields.

	// Write TINYINT(1) as a boolean; any number but 0 is true. Keys keep the number.
	Booleans bool `yaml:"booleans" json:",omitzero"`
	// Write JSON columns as strings instead of nested values, so that consumers can distinguish `"42"` from `42`, and
	// `null` from NULL.
	JSONStrings bool `yaml:"json_strings" json:",omitzero"`
	// Write [names and values](formats.md#flat) that Pulsar's JDBC sink can pass to PostgreSQL.
	Postgres bool `yaml:"postgres" json:",omitzero"`
}

// Unwrap holds the options of Debezium's ExtractNewRecordState transform, under
// its own names.
type Unwrap struct {
	// What [a delete becomes](formats.md#unwrapped-rows). With `pulsar.schema: key_value`, the default is
	// `delete-to-tombstone`.
	// Default: `tombstone`.
	Deletes string `yaml:"delete.tombstone.handling.mode" enum:"tombstone,delete-to-tombstone,drop,rewrite,rewrite-with-tombstone"`
	// Envelope fields to add to the row, such as `op`, `source.ts_ms` or, renamed, `db:shard`.
	Fields []string `yaml:"add.fields"`
	// Prefix of their names; may be empty.
	FieldPrefix *string `yaml:"add.fields.prefix" default:"__"`
	// Envelope fields to add as headers.
	Headers []string `yaml:"add.headers"`
	// Prefix of their names; may be empty.
	HeaderPrefix *string `yaml:"add.headers.prefix" default:"__"`
	// Exempt values from `rename_schemas`, as when the transform precedes Debezium's router.
	KeepSchemaName bool `yaml:"keep_schema_name"`
}

// Avro holds the options of the avro codec, which also uses those in [Debezium].
type Avro struct {
	// `envelope` has both row images and the source. `flat` has only the row, and takes its options from
	// `debezium.unwrap`.
	// Default: `envelope`.
	Layout string `yaml:"layout" enum:"envelope,flat"`
	// `stable` types survive widening a column. `declared` follows the column's type, as Debezium does.
	// Default: stable, unless [another option contradicts it](formats.md#stable-types).
	Types string `yaml:"types" enum:"declared,stable"` // stays empty if omitted; see Sink.AvroTypes
	// The [schema registry](formats.md#avro).
	// Required, except on Pulsar.
	Registry *Registry `yaml:"registry"`
}

// Registry is a schema registry with Confluent's API.
type Registry struct {
	// URLs of the registry's nodes, which may include a path.
	// Required.
	URL []string `yaml:"url"` // resolving moves credentials to User and Password
	// User or API key for basic authentication.
	User string `yaml:"user" effect:"tuning"`
	// Its password or API secret.
	Password Secret `yaml:"password" effect:"tuning"`
	// A [file](../guide/deployment.md#secrets-in-files) with the password.
	PasswordFile string `yaml:"password_file" effect:"local"`
	// A [file](../guide/deployment.md#secrets-in-files) with a token.
	TokenFile string `yaml:"token_file" effect:"local"`
	// Get bearer tokens from an [OAuth server](#oauth).
	// Default: off.
	OAuth *OAuth `yaml:"oauth" effect:"tuning"`
	// See [TLS](#tls). The URL scheme decides whether TLS is used.
	// Default: system roots.
	TLS *TLS `yaml:"tls" effect:"tuning" accepts:"bool" empty:"error"`
	// Register new schemas. If false, an unregistered schema stops the sink.
	AutoRegister *bool `yaml:"auto_register" default:"true" effect:"tuning"`
	// `topic` uses `TOPIC-key` and `TOPIC-value`, `record` the record's full name, and `topic_record` uses
	// `TOPIC-RECORD`.
	SubjectStrategy string `yaml:"subject_strategy" enum:"topic,record,topic_record" default:"topic"`
}

// WithModes fills in Debezium's defaults for BigintUnsigned and Failure. Resolving leaves them empty,
// because only the explicit value accepts a wrong number or key, at which the sink otherwise stops.
func (d Debezium) WithModes() Debezium {
	def(&d.BigintUnsigned, "long")
	def(&d.Failure, "warn")
	return d
}

// FollowsDebezium reports whether messages have Debezium's structure, in JSON or Avro.
func (s *Sink) FollowsDebezium() bool { return s.Codec == "debezium" || s.Codec == "avro" }

// Imitates reports whether compatibility names a tool, whose messages the sink then repeats.
func (s *Sink) Imitates() bool { return s.Compatibility != CompatibleNone }

// UsesKeyValue reports whether the sink publishes with Pulsar's KeyValue schema.
func (s *Sink) UsesKeyValue() bool { return s.Pulsar != nil && s.Pulsar.Schema == "key_value" }

func (s *Sink) setFormatDefaults() {
	d := &s.Debezium
	if s.Codec == "avro" {
		s.setAvroDefaults()
	}
	def(&s.Avro.Layout, "envelope")
	def(&d.KeyConverter, "json")
	if u := d.Unwrap; u != nil {
		if s.UsesKeyValue() {
			def(&u.Deletes, "delete-to-tombstone") // a connector takes the text null for a row
		}
		def(&u.Deletes, "tombstone")
	}
	if s.Tombstones == nil {
		s.implied.unwrappedTombstones = s.mirrorsUnwrappedDeletes()
		s.Tombstones = new(s.needsTombstones())
	}
	if r := s.Avro.Registry; r != nil {
		r.normalizeURLs()
	}
}

// needsTombstones returns the default of Tombstones.
func (s *Sink) needsTombstones() bool {
	switch {
	case s.Codec == "flat":
		return s.Flat.Deletes == "tombstone" || s.Mirror && s.Flat.Deletes == "flag"
	case s.FollowsDebezium():
		return s.Debezium.Unwrap == nil || s.Debezium.Unwrap.Deletes == "rewrite-with-tombstone" || s.mirrorsUnwrappedDeletes()
	}
	return s.Mirror
}

// mirrorsUnwrappedDeletes reports whether a mirror's unwrapped deletes have a value, which compaction
// would keep for good. With compatibility, Debezium's behavior is the right one.
func (s *Sink) mirrorsUnwrappedDeletes() bool {
	u := s.Debezium.Unwrap
	if u == nil || !s.FollowsDebezium() || !s.Mirror || s.Imitates() {
		return false
	}
	isTextNull := u.Deletes == "tombstone" && s.Codec == "debezium"
	return isTextNull || u.Deletes == "rewrite"
}

// ImpliesUnwrappedTombstones reports whether a sink of unwrapped rows has Tombstones only because it is a mirror.
func (s *Sink) ImpliesUnwrappedTombstones() bool {
	return s.implied.unwrappedTombstones && *s.Tombstones
}

func (s *Sink) setAvroDefaults() {
	if s.Debezium.Unwrap != nil {
		def(&s.Avro.Layout, "flat")
	} else if s.Avro.Layout == "flat" {
		s.Debezium.Unwrap = new(Unwrap)
		setDeclaredDefaults(reflect.ValueOf(s.Debezium.Unwrap))
	}
	if s.Pulsar == nil {
		def(&s.Debezium.KeyConverter, "avro")
	}
	if s.sharesSubjects() {
		for i := range s.Routes {
			s.Routes[i].RenameSchemas = s.Routes[i].RenameSchemas || *s.Routes[i].UniqueKeys
		}
	}
}

// sharesSubjects reports whether merged tables share a schema history, in which records must keep their names.
func (s *Sink) sharesSubjects() bool {
	r := s.Avro.Registry
	return s.Codec == "avro" && (r == nil || !strings.HasSuffix(r.SubjectStrategy, "record"))
}

// AvroTypes returns the value of Avro.Types that is in effect. It is declared for other codecs.
func (s *Sink) AvroTypes() string {
	switch {
	case s.Codec != "avro":
		return "declared"
	case s.Avro.Types != "":
		return s.Avro.Types
	case s.Imitates(), s.implied.declaredTypes:
		return "declared"
	}
	return "stable"
}

// normalizeURLs removes credentials, because the URLs are logged and saved.
func (r *Registry) normalizeURLs() {
	for i, text := range r.URL {
		switch {
		case strings.Contains(text, "://"):
		case r.TLS != nil:
			text = "https://" + text
		default:
			text = "http://" + text
		}
		if u, err := url.Parse(strings.TrimRight(text, "/")); err == nil {
			password, _ := u.User.Password()
			def(&r.User, u.User.Username())
			def(&r.Password, Secret(password))
			u.User = nil
			r.URL[i] = u.String()
		}
	}
}

func (r *report) checkFormat(key string, s *Sink) {
	if s.Codec == "flat" {
		f := &s.Flat
		r.require(f.Deletes == "flag" || *s.Tombstones == (f.Deletes == "tombstone"), key+".tombstones",
			"contradicts flat.deletes: %s", f.Deletes).withFix("remove the key, or change flat.deletes")
		r.require(!f.Postgres || s.TimeZone == "UTC", key+".time_zone", "contradicts flat.postgres, which writes UTC").withFix("remove the key")
		for i, route := range s.Routes {
			bare := pgname.Bare(route.KeyField)
			r.require(!f.Postgres || strings.EqualFold(bare, route.KeyField), indexKey(key+".routes", i)+".key_field", "flat.postgres cannot use this name").
				withFixf("use %s", bare)
		}
		for i, name := range f.Metadata {
			r.require(!slices.Contains(f.Metadata[:i], name), key+".flat.metadata", "%s is named twice", show(name)).withFix("remove one")
		}
	}
	if u := s.Debezium.Unwrap; u != nil {
		_, err := envelope.ParseAll(u.Fields, *u.FieldPrefix, "__deleted")
		r.require(err == nil, key+".debezium.unwrap.add.fields", "%v", err)
		reserved := slices.Concat(headername.Reserved, *s.Headers)
		_, err = envelope.ParseAll(u.Headers, *u.HeaderPrefix, reserved...)
		r.require(err == nil, key+".debezium.unwrap.add.headers", "%v", err)
	}
	r.require(s.Debezium.KeyConverter != "avro" || s.Codec == "avro" && s.Pulsar == nil, key+".debezium.key.converter",
		"avro keys need codec: avro with a schema registry").withFix("use json or string")
	r.require(!s.Debezium.TimestampDefaults || s.AutoRepair != nil && s.AutoRepair.AfterAlter, key+".debezium.timestamp_defaults",
		"needs auto_repair.after_alter, or a copy's older rows would keep 1970 in a new column").withFix("set mirror: true, or auto_repair: {after_alter: true}")
	r.require(s.Compatibility != CompatibleDebezium || s.FollowsDebezium(), key+".compatibility", "debezium needs codec: debezium or avro").withFix("remove the key")
	r.require(s.Compatibility != CompatibleMaxwell || s.Codec == "maxwell", key+".compatibility", "maxwell needs codec: maxwell").withFix("remove the key")
	if s.Codec == "avro" {
		r.checkAvro(key, s)
	}
	if s.Debezium.PortableSchemas && s.FollowsDebezium() {
		r.checkPortableSchemas(key+".debezium.portable_schemas", s)
	}
}

func (r *report) checkPortableSchemas(key string, s *Sink) {
	d := &s.Debezium
	enabled := func(option *bool) bool { return option == nil || *option }
	hasSchemas := s.Codec == "debezium" && d.KeyConverter == "json" && enabled(d.Schemas) && enabled(d.KeySchemas)
	r.require(hasSchemas, key, "needs codec: debezium with schemas in JSON keys and values").withFix("remove the key, or use the default converters")
	r.require(s.Compatibility != CompatibleDebezium, key, "changes keys, so it contradicts compatibility: debezium").withFix("remove one of them")
	r.require(s.AutoRepair != nil && s.AutoRepair.AfterAlter, key,
		"needs auto_repair.after_alter, or a copy's older rows would keep NULL in a new column").withFix("set mirror: true, or auto_repair: {after_alter: true}")
}

func (r *report) checkAvro(key string, s *Sink) {
	unwrapped := s.Debezium.Unwrap != nil
	r.require(s.Avro.Layout != "envelope" || !unwrapped, key+".avro.layout", "contradicts debezium.unwrap").withFix("remove one of them")
	r.require(s.Debezium.Skipped == "" || unwrapped, key+".debezium.skipped.operations",
		"codec avro has no truncate messages").withFix("remove the key, and read TRUNCATE from ddl_topic")
	if d := &s.Debezium; s.Avro.Types == "stable" {
		const conflict, fix = "contradicts avro.types: stable", "remove one of them"
		r.require(d.Decimal != "double", key+".debezium.decimal.handling.mode", conflict).withFix(fix)
		r.require(d.Time != "connect" && d.Time != "isostring", key+".debezium.time.precision.mode", conflict).withFix(fix)
	}
	switch {
	case s.Pulsar != nil:
		r.require(s.Avro.Registry == nil, key+".avro.registry", "Pulsar stores schemas itself").withFix("remove the key")
		r.require(s.Pulsar.Producer == "wire", key+".pulsar.producer", "codec avro requires producer: wire").withFix("remove the key")
		r.require(s.Oversize == "stop" || s.Oversize == "stub", key+".oversize", "parts of a message do not match a Pulsar schema").withFix("use stop or stub")
	case s.Avro.Registry == nil:
		r.invalid(key+".codec", "avro needs a schema registry").withFix("set avro.registry.url")
	default:
		r.checkRegistry(key+".avro.registry", s.Avro.Registry)
	}
}

func (r *report) checkRegistry(key string, registry *Registry) {
	r.require(len(registry.URL) > 0, key+".url", "required")
	for _, text := range registry.URL {
		u, err := url.Parse(text)
		if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || strings.ContainsAny(text, "@?#") {
			r.invalid(key+".url", "expected http://host:port or https://host:port, with an optional path")
		} else {
			r.require(registry.TLS == nil || u.Scheme == "https", key+".tls", "requires an https:// URL")
		}
	}
	basic := registry.User != "" || registry.Password != "" || registry.PasswordFile != ""
	if basic {
		r.checkUser(key+".user", registry.User)
	}
	r.require(countSet(basic, registry.TokenFile != "", registry.OAuth != nil) <= 1, key, "has several logins").withFix("keep one of user, token_file and oauth")
	if o := registry.OAuth; o != nil {
		r.checkOAuth(key+".oauth", o)
		for _, name := range slices.Sorted(maps.Keys(o.Extensions)) {
			r.require(name == "logicalCluster" || name == "identityPoolId", childKey(key+".oauth.extensions", name), "a registry takes only logicalCluster and identityPoolId")
		}
	}
	r.checkSecret(key+".password", registry.Password, registry.PasswordFile)
	r.checkTLS(key+".tls", registry.TLS)
}
