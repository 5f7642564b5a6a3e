package verify

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/control/mirror/policy"
)

// Values of Finding.Status.
const (
	Missing = "missing"
	Stale   = "stale"
	Extra   = "extra"
	Unknown = "unknown"
)

const oversizedReason = "oversized"

// labels name differences in reports, in this order. No decision depends on them.
var labels = []struct{ status, reason, text string }{
	{Missing, "no_message", "the row has no message"},
	{Missing, "deleted", "the row exists, but its last message is a delete"},
	{Stale, "values", "the last message differs from the row"},
	{Stale, "format", "the last message is not in the sink's format"},
	{Stale, "outdated_stub", "the last message lacks large values that the sink no longer leaves out"},
	{Stale, "partial_row", "the last message lacks columns, because the server did not log them"},
	{Extra, "no_row", "the key has no row"},
	{Extra, "no_tombstone", "the key's last message is a delete, whose values remain until a tombstone follows"},
	{Extra, "other_producer", "the key has no row, and nothing proves that this sink wrote its last message"},
	{Extra, "not_deletable", "the key has no row that the sink publishes, and only a tombstone with its original bytes can remove it"},
	{Extra, "outdated_key", "the key has an earlier form, so no change of the row replaces it"},
	{Extra, "other_partition", "the key remains in a partition that its row has left"},
	{Extra, "other_key_fields", "the key has other fields than the table's key has now"},
	{Extra, "protected_key", "the key is outdated, but is not sent again, because column rules may hide its value"},
	{Unknown, "older_columns", "the last message predates a change of columns or column rules; the other columns are equal"},
	{Unknown, "copied", "the last message was copied from another cluster, so the sink does not own its key"},
	{Unknown, oversizedReason, "the last message is a stub, or lacks some of its parts"},
	{Unknown, "not_snapshotted", "no message, and no finished snapshot is known to cover the row"},
	{Unknown, "retention", "retention or compaction may have removed the last message"},
	{Unknown, "changing", "the key changed during both scans, and matched none of its messages"},
}

var (
	rowReasons = map[policy.Message]string{policy.OlderColumns: "older_columns", policy.Stub: oversizedReason, policy.Deleted: "deleted",
		policy.OtherValues: "values", policy.Undecodable: "format", policy.Copied: "copied", policy.OutdatedStub: "outdated_stub"}
	keyReasons = map[mismatch]string{currentKey: "no_row", irreversible: "not_deletable", otherBytes: "outdated_key",
		otherPartition: "other_partition", otherFields: "other_key_fields", otherDates: "outdated_key"}
)

// reason returns the label of a difference, or "" if reports do not list it.
func (d *difference) reason(mirror bool) string {
	outdated := d.mismatch > irreversible
	switch {
	case d.Kept:
		return ""
	case d.changing:
		return "changing"
	case d.Unproven:
		return "retention"
	case d.Remove && outdated && (d.Owner == policy.Peer || d.Owner != policy.Own && !mirror):
		return "" // a producer that shares the topic may have its own form of keys
	case d.Remove && d.Owner != policy.Own:
		return "other_producer"
	case d.Remove && d.Protected && outdated:
		return "protected_key"
	case d.AlreadyDeleted:
		return "no_tombstone"
	case d.Remove:
		return keyReasons[d.mismatch]
	case d.Partial:
		return "partial_row"
	case d.Last != policy.Absent:
		return rowReasons[d.Last]
	case mirror && !d.Selected, !mirror && !d.Covered && !d.MayHaveExpired:
		return "not_snapshotted"
	case !mirror && d.MayHaveExpired:
		return "retention"
	}
	return "no_message"
}

// listFindings adds a table's differences to its result.
func (c decider) listFindings(t *table) {
	for _, l := range labels {
		f := Finding{Status: l.status, Reason: l.reason, Description: l.text}
		for _, b := range t.buckets {
			if b.reason(c.env.sink.Mirror) == l.reason {
				if f.Count += b.keys; l.status != Unknown && b.Owner == policy.Own {
					t.result.Outcome.OwnDifferences += b.keys
				}
				f.Examples, b.examples = append(f.Examples, b.examples...), nil
			}
		}
		if f.Count == 0 {
			continue
		}
		slices.SortFunc(f.Examples, func(a, b Example) int { return cmp.Or(len(a.Key)-len(b.Key), strings.Compare(a.Key, b.Key)) })
		f.Examples = f.Examples[:min(len(f.Examples), c.env.opts.Examples)]
		*t.result.count(f.Status) += f.Count
		t.result.Findings = append(t.result.Findings, f)
	}
}

// printable keeps other producers' keys from controlling the terminal.
func printable(key string) string {
	if !utf8.ValidString(key) || strings.ContainsFunc(key, unicode.IsControl) {
		return strconv.Quote(key)
	}
	return key
}
