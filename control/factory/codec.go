package factory

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/codec/canaljson"
	"github.com/binlogmq/binlogmq/codec/canalpb"
	"github.com/binlogmq/binlogmq/codec/debezium"
	"github.com/binlogmq/binlogmq/codec/flat"
	"github.com/binlogmq/binlogmq/codec/maxwell"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/units"
	"github.com/binlogmq/binlogmq/internal/value/timeformat"
)

func newCodec(s *config.Sink, log *slog.Logger) (codec.Codec, error) {
	zone, err := units.ParseZone(s.TimeZone)
	if err != nil {
		return nil, err
	}
	switch s.Codec {
	case "canal-json":
		return canaljson.New(canaljson.Options{CanalJSON: s.CanalJSON, Location: zone, KeyOffsets: keyOffsets(s)})
	case "canal-protobuf":
		return newCanalEncoder(s.CanalProtobuf.Enum, zone, keyOffsets(s))
	case "maxwell":
		return maxwell.New(maxwell.Options{
			Maxwell: s.Maxwell, Definitions: *s.Definitions, ExactKeys: s.Compatibility == config.CompatibleMaxwell,
			Location: zone, KeyOffsets: keyOffsets(s), Logger: log,
		})
	case "debezium", "avro":
		return debezium.New(debezium.Options{
			Debezium: s.Debezium, Definitions: *s.Definitions, ExactKeys: s.Compatibility == config.CompatibleDebezium,
			Avro: s.Codec == "avro", StableTypes: s.AvroTypes() == "stable", Location: zone, Logger: log,
		})
	case "flat":
		return flat.New(flat.Options{Flat: s.Flat, Location: zone, KeyOffsets: keyOffsets(s), Logger: log})
	}
	return nil, fmt.Errorf("unknown codec %q", s.Codec)
}

// keyOffsets returns the value of key_offsets that is in effect. Debezium's keys need none.
func keyOffsets(s *config.Sink) bool {
	zone, err := units.ParseZone(s.TimeZone)
	switch {
	case err != nil, zone == time.UTC, s.FollowsDebezium():
		return false
	case s.KeyOffsets != nil:
		return *s.KeyOffsets
	}
	return !s.Imitates() && timeformat.SetsClocksBack(zone)
}

// TimeFormats returns the patterns that the codec of a valid sink uses.
func TimeFormats(s *config.Sink) timeformat.Set {
	if !s.FollowsDebezium() {
		return nil
	}
	zone, _ := units.ParseZone(s.TimeZone)
	formats, _ := timeformat.Parse(timeformat.Texts(s.Debezium.TimeFormats), zone)
	return formats
}

// newCanalEncoder returns the encoder for Canal clients and the canal-protobuf
// codec.
func newCanalEncoder(enum string, zone *time.Location, keyOffsets bool) (*canalpb.Codec, error) {
	keys, err := canaljson.New(canaljson.Options{Enum: enum, Location: zone, KeyOffsets: keyOffsets})
	if err != nil {
		return nil, err
	}
	return canalpb.New(canalpb.Options{Enum: enum, Location: zone}, keys)
}

// DeletesKeys reports whether a delete ends with a null value, which compaction honors.
func DeletesKeys(s *config.Sink) bool {
	u := s.Debezium.Unwrap
	if u == nil || !s.FollowsDebezium() {
		return *s.Tombstones
	}
	deleteIsNull := u.Deletes == "tombstone" && s.Codec == "avro"
	return *s.Tombstones || u.Deletes == "delete-to-tombstone" || deleteIsNull
}

// DeletesOldKeys reports whether an update that key_change leaves whole comes with a tombstone for its
// old key. A mirror needs that, because compaction does not know that the update has ended the old key.
func DeletesOldKeys(s *config.Sink) bool {
	return s.Mirror && s.KeyChange == encode.UpdateKeyChange && DeletesKeys(s)
}
