package config

import (
	"maps"
	"slices"

	"github.com/binlogmq/binlogmq/internal/lib/encoding/envelope"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/headername"
)

func (r *report) checkExtraHeaders(key string, s *Sink) {
	taken := s.headersFromRows()
	for _, name := range slices.Sorted(maps.Keys(s.ExtraHeaders)) {
		entry := childKey(key, name)
		err := headername.CheckExtra(name, s.ExtraHeaders[name])
		switch {
		case err != nil:
			r.invalid(entry, "%v", err)
		case r.blank[entry]:
			r.invalid(entry, `has no value`).withFix(`write "name: value", or "" for an empty header`)
		case taken[name] != "":
			// Kafka would keep both values and Pulsar only one, so neither may win.
			r.invalid(entry, "%s already sets this header", taken[name]).withFix("choose another name")
		}
	}
	if err := headername.CheckExtraSize(s.ExtraHeaders); err != nil {
		r.invalid(key, "%v", err)
	}
	size := Bytes(headername.ExtraBytes(s.ExtraHeaders))
	r.require(s.MaxMessage <= 0 || size <= s.MaxMessage/4, key,
		"names and values have %d bytes, over a quarter of max_message_bytes", size).withFix("shorten them, or raise that limit")
}

// headersFromRows returns the key of the setting that adds each header whose value comes from a row.
func (s *Sink) headersFromRows() map[string]string {
	keys := map[string]string{}
	for i, o := range s.Outbox {
		keys["id"] = indexKey("outbox", i)
		for _, f := range o.Fields {
			if f.Placement == "header" {
				keys[f.Name] = indexKey("outbox", i) + ".fields"
			}
		}
	}
	if u := s.Debezium.Unwrap; u != nil && s.FollowsDebezium() {
		fields, _ := envelope.ParseAll(u.Headers, *u.HeaderPrefix) // checkFormat reports the error
		for _, f := range fields {
			keys[f.Name] = "debezium.unwrap.add.headers"
		}
	}
	return keys
}
