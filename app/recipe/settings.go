package recipe

import (
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Codec returns the format that a target reads.
func (t Target) Codec(onPulsar bool) string {
	if t.usesJDBC() && !onPulsar {
		return "debezium"
	}
	return "flat"
}

// Check returns an error with the keys to set, unless a resolved sink fits the target.
func (t Target) Check(s *config.Sink) error {
	if s.Kafka == nil && (s.Pulsar == nil || t != Postgres) {
		return errcode.CLIRecipeUnfit.Errorf("sink %s does not publish to Kafka, and only the target postgres also reads Pulsar", s.Name).
			WithFixf("choose a Kafka sink, or see %s", Guide)
	}
	if missing := t.MissingSettings(s); len(missing) > 0 {
		return errcode.CLIRecipeUnfit.Errorf("sink %s does not fit the target %s", s.Name, t).
			WithFixf("set these keys, in a new sink if the topics have other consumers: %s", strings.Join(missing, ", "))
	}
	return nil
}

// MissingSettings returns the YAML entries that a resolved sink needs for the target.
func (t Target) MissingSettings(s *config.Sink) []string {
	var sink, format entries
	onPulsar := s.Pulsar != nil
	codec := t.Codec(onPulsar)
	sink.need(s.Mirror, "mirror: true")
	republishes := s.AutoRepair != nil && s.AutoRepair.AfterAlter
	sink.need(republishes || !s.Mirror, "auto_repair: {after_alter: true}")
	sink.need(s.Key == "primary_key", "key: primary_key")
	sink.need(s.KeyChange == "split", "key_change: split")
	sink.need(s.Oversize != "split", "oversize: stop")
	sink.need(!s.Imitates(), "compatibility: none")
	sink.need(s.Codec == codec, "codec: "+codec)
	sink.need(*s.Tombstones, "tombstones: true")
	if codec == "debezium" {
		format = missingDebeziumOptions(&s.Debezium)
	} else {
		sink.need(s.TimeZone == "UTC", "time_zone: UTC")
		format.need(t != ClickHouse || s.Flat.Deletes == "flag", "deletes: flag") // it skips tombstones
		format.need(t != Flink || s.Flat.Deletes != "drop", "deletes: tombstone")
		format.need(s.Flat.JSONStrings, "json_strings: true")
		format.need(s.Flat.Postgres == onPulsar, fmt.Sprint("postgres: ", onPulsar))
	}
	if onPulsar {
		sink.need(s.Pulsar.Schema == "key_value", "pulsar: {schema: key_value}")
		format.need(s.Flat.Deletes == "tombstone", "deletes: tombstone")
		format.need(s.Flat.Decimal == "string", "decimal: string")
	}
	sink.need(len(format) == 0, codec+": {"+strings.Join(format, ", ")+"}")
	sink.need(t != MySQL || keepsEqualKeysTogether(s.Partitioning), "partitioning: [{hash: collation_if_text}]")
	return sink
}

func missingDebeziumOptions(d *config.Debezium) (missing entries) {
	missing.need(d.PortableSchemas, "portable_schemas: true")
	missing.need(d.BigintUnsigned == "precise", "bigint.unsigned.handling.mode: precise")
	missing.need(d.Decimal == "precise", "decimal.handling.mode: precise")
	missing.need(d.Binary == "bytes", "binary.handling.mode: bytes")
	missing.need(strings.HasSuffix(d.Time, "microseconds"), "time.precision.mode: adaptive_time_microseconds")
	missing.need(d.TimeFormats == config.TimeFormats{}, "time_formats: {}")
	missing.need(d.Schemas == nil || *d.Schemas, "schemas.enable: true")
	missing.need(d.KeySchemas == nil || *d.KeySchemas, "key.schemas.enable: true")
	missing.need(d.KeyConverter == "json", "key.converter: json")
	missing.need(d.KeyField == "", `key.field: ""`)
	missing.need(d.Skipped != "none", "skipped.operations: t")
	missing.need(d.Unwrap == nil, "unwrap: false")
	return missing
}

// keepsEqualKeysTogether reports whether keys that differ only in case share a partition in all tables.
func keepsEqualKeysTogether(rules []config.PartitionRule) bool {
	for _, r := range rules {
		if slices.Contains([]string{"key", "columns"}, r.By) && !strings.HasPrefix(r.Hash, "collation") {
			return false
		}
		if r.Table == "" || r.Table == "*.*" {
			return true
		}
	}
	return false
}

type entries []string

func (e *entries) need(present bool, entry string) {
	if !present {
		*e = append(*e, entry)
	}
}
