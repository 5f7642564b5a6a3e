package factory

import (
	"slices"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// NeedsWholeRows reports whether a sink's consumers take each message for the whole row.
func NeedsWholeRows(s *config.Sink) bool {
	replacesRows := s.Mirror || FlatLayout(s) != nil
	return replacesRows && !s.AllowPartialRows && !s.Imitates()
}

// CheckRowImage returns the stop of a sink that [NeedsWholeRows], for the results of
// connector.Connector.RowImage. With MariaDB's FULL_NODUP, the before image completes each row.
func CheckRowImage(image, fix string) error {
	if image == "FULL" || image == "FULL_NODUP" {
		return nil
	}
	return errcode.SinkFullImageRequired.Errorf("binlog_row_image is %s, so consumers would lose the columns that a write leaves out", image).
		WithFixf("%s; then reconnect the clients that write; or, if consumers merge partial rows, set allow_partial_rows: true on the sink", fix)
}

// Safeguards returns those that a sink needs, and that its settings do not waive.
func Safeguards(s *config.Sink) (all codec.Safeguards) {
	if s.Imitates() {
		return 0
	}
	all = codec.NoWorkTables
	repairsRows := s.AutoRepair != nil && s.File == nil
	if NeedsWholeRows(s) && !repairsRows {
		all |= codec.WholeRows
	}
	if !s.FollowsDebezium() {
		return all
	}
	if s.Debezium.BigintUnsigned == "" {
		all |= codec.UnsignedNumbers
	}
	if s.Debezium.Failure == "" {
		all |= codec.KeyDates
	}
	return all | codec.NullDates
}

// WithFrozenSafeguards returns a copy of a destination in which no sink waives a safeguard. Like
// [WithFrozenColumnRules], it keeps such a line out of the digests that nodes compare.
func WithFrozenSafeguards(d *config.Destination) *config.Destination {
	plain := *d
	plain.Sinks = slices.Clone(d.Sinks)
	for i := range plain.Sinks {
		s := &plain.Sinks[i]
		s.AllowPartialRows = false
		s.Debezium = s.Debezium.WithModes()
	}
	return &plain
}
