package verify

import (
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Result is the outcome for one table. The counts from Equal to Unknown are keys.
type Result struct {
	Destination string `json:"destination"`
	Sink        string `json:"sink"`
	Table       string `json:"table,omitempty"`
	Topic       string `json:"topic,omitempty"`
	Err         error  `json:"-"` // why the table was not compared

	Name tablename.Ref `json:"-"`

	Rows     int64     `json:"rows"` // that pass the sink's filters
	Equal    int64     `json:"equal"`
	Missing  int64     `json:"missing"`
	Stale    int64     `json:"stale"`
	Extra    int64     `json:"extra"`
	Unknown  int64     `json:"unknown"`
	Findings []Finding `json:"findings,omitempty"`

	*KeyHistory // only from FollowKey

	// CascadesWaiting means that a repair which is already queued may remove the differences.
	CascadesWaiting bool `json:"cascades_waiting,omitempty"`

	// Unreachable is why the table's records of removed rows stay, even if it has no difference.
	Unreachable string `json:"unreachable_keys,omitempty"`

	Scanned  time.Time `json:"-"` // the comparison covers all that was committed before it
	Dropped  bool      `json:"-"` // the table does not exist, and is compared as an empty one
	Outcome  Outcome   `json:"-"`
	Plan     Repairs   `json:"-"`
	Risky    int64     `json:"-"`                 // planned deletes that a consumer may apply after the row's newer message
	Snapshot bool      `json:"-"`                 // the plan ends with all rows of the table
	Repaired Repairs   `json:"repaired,omitzero"` // the counts above then come from a second comparison
}

// Outcome sums up the policy's decisions about a table. Its numbers are keys.
type Outcome struct {
	Action   policy.Action // the one that is furthest from equal
	Obstacle policy.Obstacle
	Keys     int64 // with that action and obstacle

	Applicable     int64 // Result.Plan may have room for only some
	Unproven       int64
	OwnDifferences int64
	DeletesWaiting int64
	AbsentRows     int64 // that need no message

	Others          drift.OtherKeys
	ActiveProducers []string
	NoTopic         bool
	CompactCommand  string // if the topic expires messages
}

// Repairs counts the keys in repair requests.
type Repairs struct {
	Rows    int64 `json:"rows"`
	Deletes int64 `json:"deletes"`
}

// Differences counts the keys that provably differ.
func (r *Result) Differences() int64 { return r.Missing + r.Stale + r.Extra }

// Converged reports whether the comparison found nothing to do.
func (r *Result) Converged() bool { return r.Err == nil && r.Outcome.Action == policy.Ignore }

// Settled reports whether the comparison proved no difference in the keys of this sink,
// and was not disturbed by changes.
func (r *Result) Settled() bool {
	return r.Err == nil && r.Outcome.OwnDifferences+r.Outcome.Unproven == 0
}

// MostlyUnknown reports whether most rows could not be judged.
func (r *Result) MostlyUnknown() bool { return r.Unknown > r.Rows/2 }

// Oversized counts the unknown keys whose rows are still too large, so that no repair would change them.
func (r *Result) Oversized() int64 {
	for _, f := range r.Findings {
		if f.Reason == oversizedReason {
			return f.Count
		}
	}
	return 0
}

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
	return r.Table != "" && matches([]string{pattern}, r.Name)
}
