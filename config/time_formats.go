package config

import "github.com/binlogmq/binlogmq/internal/lib/syntax/timepattern"

// TimeFormats has a Java date pattern for each type that the debezium and avro codecs write as text.
type TimeFormats struct {
	// The [pattern](formats.md#dates-as-text) for this type.
	Date string `yaml:"date"`
	// The [pattern](formats.md#dates-as-text) for this type.
	Time string `yaml:"time"`
	// The [pattern](formats.md#dates-as-text) for this type.
	Datetime string `yaml:"datetime"`
	// The pattern for TIMESTAMP, in the sink's `time_zone`.
	Timestamp string `yaml:"timestamp"`
}

func (r *report) checkTimeFormats(key string, s *Sink) {
	check := func(name, pattern string, kind timepattern.Kind) {
		err := timepattern.Check(pattern, kind)
		r.require(err == nil, key+".debezium.time_formats."+name, "%v", err)
	}
	f := s.Debezium.TimeFormats
	check("date", f.Date, timepattern.Date)
	check("time", f.Time, timepattern.Time)
	check("datetime", f.Datetime, timepattern.Datetime)
	check("timestamp", f.Timestamp, timepattern.Timestamp)
	r.require(s.TimeZone == "UTC" || f.Timestamp != "", key+".time_zone",
		"must be UTC, because the %s format writes every TIMESTAMP in UTC", s.Codec).withFix("remove the key, or set debezium.time_formats.timestamp")
}
