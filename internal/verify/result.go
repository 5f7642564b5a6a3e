package verify

import (
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/internal/errcode"
)

// Result is the outcome for one table. The counts from Equal to Unknown are keys.
type Result struct {
	Destination string `json:"destination"`
	Sink        string `json:"sink"`
	Table       string `json:"table,omitempty"`
	Topic       string `json:"topic,omitempty"`
	Err         error  `json:"-"` // why the table was not compared

	name connector.TableName

	Rows     int64     `json:"rows"` // that pass the sink's filters
	Equal    int64     `json:"equal"`
	Missing  int64     `json:"missing"`
	Stale    int64     `json:"stale"`
	Extra    int64     `json:"extra"`
	Unknown  int64     `json:"unknown"`
	Findings []Finding `json:"findings,omitempty"`

	Scanned  time.Time `json:"-"` // the comparison covers all that was committed before it
	Plan     Repairs   `json:"-"`
	Risky    int64     `json:"-"`                 // planned deletes that a consumer may apply after the row's newer message
	Snapshot bool      `json:"-"`                 // the plan ends with a snapshot of the table
	Repaired Repairs   `json:"repaired,omitzero"` // the counts above then come from a second comparison
}

// Repairs counts the keys in repair requests.
type Repairs struct {
	Rows    int64 `json:"rows"`
	Deletes int64 `json:"deletes"`
}

// Differences counts the keys that provably differ.
func (r *Result) Differences() int64 { return r.Missing + r.Stale + r.Extra }

// Name returns the table's name.
func (r *Result) Name() connector.TableName { return r.name }

// Settled reports whether the comparison found no difference in the keys of this sink,
// and was not disturbed by changes.
func (r *Result) Settled() bool {
	return r.Err == nil && !slices.ContainsFunc(r.Findings, func(f Finding) bool {
		return f.Status != Unknown && f.Reason != descriptions[foreignKey].reason || f.Reason == descriptions[changing].reason
	})
}

// MostlyUnknown reports whether most rows could not be judged.
func (r *Result) MostlyUnknown() bool { return r.Unknown > r.Rows/2 }

// Refused reports whether a comparison would have no meaning.
func (r *Result) Refused() bool { return errcode.Of(r.Err) == errcode.VerifyNotComparable }

// Finding describes the keys that are not equal for one reason.
type Finding struct {
	Status      string    `json:"status"` // missing, stale, extra or unknown
	Reason      string    `json:"reason"`
	Description string    `json:"description"`
	Count       int64     `json:"count"`
	Examples    []Example `json:"examples,omitempty"`
}

// Example is a message key, with the names of the columns that differ.
type Example struct {
	Key     string   `json:"key"`
	Columns []string `json:"columns,omitempty"`
}

// verdict is the outcome for one key. Lower values are closer to equal.
type verdict uint8

const (
	equal verdict = iota
	olderColumns
	oversized
	neverSnapshotted
	expired
	changing

	noMessage // the first difference; coverage may still turn it into one of the above
	deletedInTopic
	valuesDiffer
	unreadable
	noRow
	foreignKey
	irreversibleKey
	outdatedKey
	movedKey
	otherKeyFields
	protectedKey
	verdicts
)

func (v verdict) differs() bool { return v >= noMessage }

// Values of Finding.Status.
const (
	Missing = "missing"
	Stale   = "stale"
	Extra   = "extra"
	Unknown = "unknown"
)

var descriptions = [verdicts]struct{ status, reason, text string }{
	olderColumns:     {Unknown, "older_columns", "the last message predates a change of columns or column rules; the other columns are equal"},
	oversized:        {Unknown, "oversized", "the last message is a stub, or lacks some of its parts"},
	neverSnapshotted: {Unknown, "not_snapshotted", "no message, and no finished snapshot is known to cover the row"},
	expired:          {Unknown, "retention", "retention may have removed the last message"},
	changing:         {Unknown, "changing", "the key changed during both scans, and matched none of its messages"},
	noMessage:        {Missing, "no_message", "the row has no message"},
	deletedInTopic:   {Missing, "deleted", "the row exists, but its last message is a delete"},
	valuesDiffer:     {Stale, "values", "the last message differs from the row"},
	unreadable:       {Stale, "format", "the last message is not in the sink's format"},
	noRow:            {Extra, "no_row", "the key has no row"},
	foreignKey:       {Extra, "other_producer", "the key has no row, and nothing proves that this sink wrote it, so it is never deleted"},
	irreversibleKey:  {Extra, "not_deletable", "the key has no row, but the sink's key, filters or column rules allow no safe delete"},
	outdatedKey:      {Extra, "outdated_key", "the key has an earlier form, so no change of the row replaces it"},
	movedKey:         {Extra, "other_partition", "the key remains in a partition that its row has left"},
	otherKeyFields:   {Extra, "other_key_fields", "the key has other fields than the table's key has now"},
	protectedKey:     {Extra, "protected_key", "the key is outdated, but is not sent again, because column rules may hide its value"},
}

// count returns the counter of a status.
func (r *Result) count(status string) *int64 {
	switch status {
	case Missing:
		return &r.Missing
	case Stale:
		return &r.Stale
	case Extra:
		return &r.Extra
	}
	return &r.Unknown
}

// Matches reports whether a validated pattern selects the result's table.
func (r *Result) Matches(pattern string) bool {
	return r.Table != "" && matches([]string{pattern}, r.name)
}
