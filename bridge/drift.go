package bridge

import (
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/event"
)

// Drift records that the messages of a table may no longer match its rows. A sink
// has one record per table and cause.
type Drift struct {
	Schema string    `json:"schema"`
	Table  string    `json:"table"`
	Cause  string    `json:"cause"`
	Detail string    `json:"detail,omitempty"` // of the latest event
	Since  time.Time `json:"since"`            // when the first event was read
}

// Causes of drift. They are stored.
const (
	DriftKeyChange = "key_change" // messages with the earlier keys are never replaced or deleted
)

// maxDrift bounds the saved records (I9).
const maxDrift = 1000

// KeyChanged implements encode.Topics.
func (t *topics) KeyChanged(table *event.Table, detail string) {
	d := Drift{Schema: table.Schema, Table: table.Name, Cause: DriftKeyChange, Detail: detail, Since: time.Now().UTC().Truncate(time.Second)}
	t.saved.update(func(st *State) bool {
		st.Drift = slices.DeleteFunc(slices.Clone(st.Drift), func(o Drift) bool { return o.Schema == d.Schema && o.Table == d.Table && o.Cause == d.Cause })
		st.Drift = append(st.Drift[max(0, len(st.Drift)+1-maxDrift):], d)
		return true
	})
	t.o.Logger.Warn("a table's message key changed form", "table", d.Schema+"."+d.Table, "change", detail,
		"hint", "compaction and keyed consumers treat the old and the new keys as different rows")
}
