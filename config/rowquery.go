package config

import "github.com/binlogmq/binlogmq/internal/lib/defaults"

// longestStatement is the greatest max_allowed_packet, so no statement has more characters.
const longestStatement = 1 << 30

// RowQueryLength returns how many characters of the SQL behind a row the sink publishes, or 0 for none.
func (s *Sink) RowQueryLength() int {
	enabled, limit := s.FollowsDebezium() && s.Debezium.IncludeQuery, s.Debezium.RowQueryMaxLength
	if s.Codec == "maxwell" {
		enabled, limit = s.Maxwell.RowQuery, s.Maxwell.RowQueryMaxLength
	}
	switch {
	case !enabled:
		return 0
	case limit == nil:
		return defaults.RowQueryLength
	case *limit == 0:
		return longestStatement
	}
	return min(*limit, longestStatement)
}

// omitDefaultLength gives a file that states the default the same stored digests as one that does not.
func omitDefaultLength(limit **int) {
	if *limit != nil && **limit == defaults.RowQueryLength {
		*limit = nil
	}
}

func (r *report) checkRowQuery(key string, s *Sink, d *Destination) {
	length := s.RowQueryLength()
	if length == 0 {
		return
	}
	format, option := key+".debezium.", "include.query"
	if s.Codec == "maxwell" {
		format, option = key+".maxwell.", "output_row_query"
	}
	r.require(length > 0, format+"row_query_max_length", "must be positive, or 0 for no limit")
	const conflict = "a statement would show the values that the %s's %s hide"
	const fix = "remove the key, or publish statements from another "
	r.require(len(d.Columns) == 0, format+option, conflict, "pipeline", "column rules").withFix(fix + "pipeline")
	r.require(len(s.Columns) == 0, format+option, conflict, "sink", "column rules").withFix(fix + "sink")
	r.require(len(s.Filters) == 0, format+option, conflict, "sink", "filters").withFix(fix + "sink")
}
