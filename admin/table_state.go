package admin

import "time"

// The values of TableState.State.
const (
	TableUnchecked      = "unchecked"       // no drift is recorded, but no comparison proves it equal; Reason may say why
	TableEqual          = "equal"           // a comparison found nothing to do, and later drift was repaired
	TableRepairing      = "repairing"       // binlogmq will make it equal without help
	TableNeedsApproval  = "needs_approval"  // the command in Fix makes it equal
	TableCannotConverge = "cannot_converge" // Fix names the change that it needs
	TableKept           = "kept"            // it was dropped, and auto_repair.on_drop leaves its keys; Fix removes them
)

// TableState says whether a table equals its topic, or why not.
type TableState struct {
	Table   string    `json:"table"`             // schema.table
	Pattern string    `json:"pattern,omitempty"` // selects only this table; present with Choice, and in a [Table]
	Topic   string    `json:"topic,omitempty"`
	State   string    `json:"state"`
	Since   time.Time `json:"since,omitzero"` // of the oldest unresolved drift, or of the proof of equality
	Reason  string    `json:"reason,omitempty"`
	Fix     string    `json:"fix,omitempty"`
	Choice  string    `json:"choice,omitempty"` // the recovery choice in Fix, if any: delete or adopt

	Awaits       string    `json:"awaits,omitempty"`        // "repair" (or fill) or "operator", while a copy of the topic is incomplete
	RepairedUpTo time.Time `json:"repaired_up_to,omitzero"` // with "repair": earlier drift is repaired

	// Keyless means that the table cannot converge, but needs nobody: it has no key, and no message is known to be missing.
	Keyless bool `json:"keyless,omitempty"`

	// OnlyLacksKey means that the table has no key, and nothing else is known to be wrong. It is for metrics.
	OnlyLacksKey bool `json:"-"`

	DeletesWaiting int64 `json:"deletes_waiting,omitempty"`
	AbsentRows     int64 `json:"absent_rows,omitempty"` // have no message and need none, such as rows older than the sink

	OtherKeys     int64     `json:"other_producer_keys,omitempty"` // have no row, and another producer wrote them
	AdoptableKeys int64     `json:"adoptable_keys,omitempty"`      // those that the choice adopt would delete
	Counted       time.Time `json:"counted,omitzero"`              // when that number last changed
}

// SinkTableState is the state of a table with its sink.
type SinkTableState struct {
	Destination string `json:"destination"`
	Sink        string `json:"sink"`
	TableState
}
