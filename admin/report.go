package admin

import (
	"cmp"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Report is the status of the whole process.
type Report struct {
	Version      string        `json:"version"`
	Started      time.Time     `json:"started"`
	Destinations []Destination `json:"destinations"`

	Deployment    string `json:"deployment,omitempty"`
	StateLocation string `json:"state_location,omitempty"` // absolute directory, database or ZooKeeper path
	Config        string `json:"config,omitempty"`         // absolute path of the configuration file
	Node          string `json:"node,omitempty"`           // this process's name

	// Only /api/status sets these.
	Time     time.Time `json:"time,omitzero"`
	ReadOnly bool      `json:"read_only,omitempty"` // control requests are refused
	Nodes    []Node    `json:"nodes,omitempty"`     // if the report covers a cluster
}

// Destination is the status of one destination.
type Destination struct {
	Name       string  `json:"name"`
	State      string  `json:"state"`           // "reading", "failed", ..., Waiting, Paused or Standby
	Phase      string  `json:"phase,omitempty"` // of the supervisor: standby, starting, running, draining, restarting, failed or stopped
	Owner      bool    `json:"owner"`           // this process has the destination's lease
	Epoch      int64   `json:"epoch"`           // of the current or last lease; 0 without a cluster
	Meta       bool    `json:"meta_connected"`  // the state store is reachable
	Error      string  `json:"error,omitempty"` // why it is not healthy, with the remedy
	Connected  bool    `json:"connected"`
	Since      string  `json:"since,omitempty"`       // when Connected last changed, RFC 3339 in UTC
	Position   string  `json:"position"`              // of the reader
	LagKnown   bool    `json:"lag_known"`             // false while the source's position is unknown
	LagSeconds float64 `json:"lag_seconds"`           // age of the oldest change not yet acknowledged by every sink; 0 when there is none
	LagUnknown bool    `json:"lag_unknown,omitempty"` // that age is unknown, and may exceed LagSeconds
	LagBytes   int64   `json:"lag_bytes"`             // binlog bytes not read yet
	Bytes      int64   `json:"bytes"`                 // binlog bytes read
	Events     int64   `json:"events"`                // binlog events read
	Rows       int64   `json:"rows"`                  // row changes captured
	Reconnects int64   `json:"reconnects"`
	Skipped    int64   `json:"skipped_transactions"` // by cursor skip
	PassedDML  int64   `json:"passed_statements"`    // skipped by statement_format: skip
	Unread     int64   `json:"unread_rows"`          // skipped by on_table_error: skip
	Lost       int64   `json:"lost_positions"`       // times on_lost_position was applied
	RingEvents int64   `json:"ring_events"`
	RingBytes  int64   `json:"ring_bytes"`
	RingLimit  int64   `json:"ring_bytes_limit"`
	Sinks      []Sink  `json:"sinks"`

	Snapshot *Snapshot `json:"snapshot,omitempty"` // nil while another process owns the destination
	Scan     *Scan     `json:"scan,omitempty"`

	Stalled      bool     `json:"source_stalled,omitempty"`        // changes do not reach the server that is read; Error says why
	ReplicaDelay *float64 `json:"replica_delay_seconds,omitempty"` // of that server, if it is a replica; nil while unknown

	CommitWait string `json:"commit_wait,omitempty"` // why the source may not have committed the next transaction, after ten seconds; it is no error

	ReadUpTo time.Time `json:"read_up_to,omitzero"` // the reader has passed all that the source committed before then

	Source    string     `json:"source,omitempty"`     // the server's address
	OwnerNode string     `json:"owner_node,omitempty"` // the name of the process that has the lease, or keeps a stop
	Retention *Retention `json:"retention,omitempty"`  // nil while unknown

	OutputDigest string `json:"output_digest,omitempty"` // of this node's output settings, if nodes can share the state
	Warning      string `json:"warning,omitempty"`       // how the settings of a standby are outdated

	StartPending bool `json:"start_pending,omitempty"` // no node is known to have fixed the start position yet

	RuleWarnings []RuleWarning `json:"rule_warnings,omitempty"`

	// InheritedRules names, for each rule, the tables that have it only because of their origin, and how to confirm or end that.
	InheritedRules []string `json:"inherited_rules,omitempty"`

	// Only /api/status sets these.
	RowsPerSecond *float64    `json:"rows_per_second,omitempty"`
	LastError     PastError   `json:"last_error,omitzero"`
	Tables        []TableRate `json:"busiest_tables,omitempty"`
	EarlierRows   int64       `json:"earlier_rows,omitempty"`   // captured before a restart of the destination reset Rows
	LastRetention *Retention  `json:"last_retention,omitempty"` // while Retention is unknown: the last one, less the time since
	ReportedBy    string      `json:"reported_by,omitempty"`    // a node, if the report covers a cluster
}

// Scan is a read of the binlog that publishes nothing, and has run for over a second.
type Scan struct {
	Purpose   string    `json:"purpose"` // for people
	Since     time.Time `json:"since"`
	File      string    `json:"file,omitempty"` // with Offset, how far it is; "" while the server searches
	Offset    uint64    `json:"offset,omitempty"`
	EndFile   string    `json:"end_file,omitempty"` // with EndOffset, where it will end, if that is known
	EndOffset uint64    `json:"end_offset,omitempty"`
}

// Retention says how long the source keeps the oldest binlog that is still needed.
type Retention struct {
	File        string  `json:"file,omitempty"`
	NeededBy    string  `json:"needed_by"`    // a sink or client
	SecondsLeft float64 `json:"seconds_left"` // until the source may purge it, unless Forever
	Forever     bool    `json:"forever,omitempty"`
	Purged      bool    `json:"purged,omitempty"`
}

// PastError is the most recent error, which may be resolved.
type PastError struct {
	Error string    `json:"error"`
	Time  time.Time `json:"time"` // when it was last seen
}

// TableRate is the traffic of one table.
type TableRate struct {
	Name          string  `json:"name"`
	Rows          int64   `json:"rows"`
	RowsPerSecond float64 `json:"rows_per_second"`
}

// Compare orders tables by their rate, then by their total, with the busiest first.
func (t TableRate) Compare(o TableRate) int {
	return cmp.Or(cmp.Compare(o.RowsPerSecond, t.RowsPerSecond), cmp.Compare(o.Rows, t.Rows), cmp.Compare(t.Name, o.Name))
}

// Sink is the status of one sink or connected client.
type Sink struct {
	Name        string `json:"name"`
	Kind        string `json:"kind"`
	State       string `json:"state"`
	Error       string `json:"error,omitempty"`
	Rows        int64  `json:"rows"`     // row changes published and confirmed; not those that the sink filters out
	Messages    int64  `json:"messages"` // messages confirmed by the broker
	Bytes       int64  `json:"bytes"`    // their keys, values and headers
	InFlight    int64  `json:"in_flight_messages"`
	FlightBytes int64  `json:"in_flight_bytes"`
	Retries     int64  `json:"retries"` // requests repeated
	Commits     int64  `json:"commits"` // Kafka transactions committed
	Spread      int64  `json:"spread_transactions"`
	Hanging     int64  `json:"hanging_partitions"`
	Rollbacks   int64  `json:"rollbacks"` // replays from the last acknowledgement
	Stubs       int64  `json:"stubs"`     // oversized messages replaced by a stub
	Splits      int64  `json:"splits"`    // messages above the limit that were split
	DeadLetters int64  `json:"dead_letters"`

	Throttled        bool    `json:"throttled,omitempty"` // by a broker's quota
	ThrottledSeconds float64 `json:"throttled_seconds,omitempty"`

	OutboxBadRows     int64 `json:"outbox_bad_rows,omitempty"`
	OutboxUpdates     int64 `json:"outbox_updates,omitempty"`
	HeartbeatFailures int64 `json:"heartbeat_failures,omitempty"`

	Ordinal    int64   `json:"ordinal"` // highest acknowledged
	Behind     int64   `json:"behind"`  // ordinals read and not acknowledged
	LagSeconds float64 `json:"lag_seconds"`
	LagUnknown bool    `json:"lag_unknown,omitempty"` // LagSeconds is then 0
	CursorAge  float64 `json:"cursor_age_seconds"`    // time since the last save of a changed cursor; 0 if saved
	CatchingUp bool    `json:"catching_up"`           // fed by a catch-up reader

	InternalErrors int64 `json:"internal_errors"` // accounting errors, which indicate a bug

	*SinkNotes // may be nil; see Notes. The pointer keeps Sink comparable.

	Traffic Traffic `json:"-"` // nil for clients

	Replaying     bool      `json:"replaying,omitempty"` // finishing unacknowledged changes with its previous settings
	PausedSince   time.Time `json:"paused_since,omitzero"`
	HoldsSnapshot bool      `json:"holds_snapshot,omitempty"` // a snapshot cannot finish during its pause or rewind

	// Only /api/status sets these.
	RowsPerSecond *float64  `json:"rows_per_second,omitempty"`
	LastError     PastError `json:"last_error,omitzero"`
}

// SinkNotes is information about a sink that does not affect its health.
type SinkNotes struct {
	Warnings   []string       `json:"warnings,omitempty"`
	Drift      []Drift        `json:"drift,omitempty"`
	AutoRepair bool           `json:"auto_repair,omitempty"`
	Checked    []CheckedTable `json:"checked,omitempty"`      // by automatic comparisons
	Tables     []TableState   `json:"table_states,omitempty"` // with auto_repair: each table, by name
	Comparing  *Comparison    `json:"comparing,omitempty"`
	Indexing   *Comparison    `json:"indexing,omitempty"` // the build of a cascade index; it lists no tables

	// Only a brief /api/status sets these.
	TableCounts map[string]int `json:"table_counts,omitempty"` // by state
	MoreDrift   int            `json:"more_drift,omitempty"`   // records that did not fit
}

// Notes returns the notes of a sink, which are empty if it has none.
func (s *Sink) Notes() SinkNotes {
	if s.SinkNotes == nil {
		return SinkNotes{}
	}
	return *s.SinkNotes
}

// Comparison is the progress of a running automatic comparison, and of its repair.
type Comparison struct {
	Tables  []string  `json:"tables"` // schema.table; they share a topic
	Started time.Time `json:"started"`
	Step    string    `json:"step"`            // such as "reading table shop.orders"
	Unit    string    `json:"unit,omitempty"`  // what Done counts; empty while it waits
	Done    int64     `json:"done"`            // in this step
	Total   int64     `json:"total,omitempty"` // an estimate
	Pass    int       `json:"pass,omitempty"`
	Passes  int       `json:"passes,omitempty"` // an estimate; above 1 if temp_bytes is too small

	SecondsLeft int64 `json:"seconds_left,omitempty"` // of this step; an estimate
}

// Drift says that a sink's messages of a table may no longer match its rows.
type Drift struct {
	Table  string    `json:"table"` // schema.table
	Cause  string    `json:"cause"`
	Detail string    `json:"detail,omitempty"` // of the latest event
	Since  time.Time `json:"since"`
	Last   time.Time `json:"last,omitzero"` // no event was read after it
	Fix    string    `json:"fix,omitempty"` // a command

	Outbox         bool  `json:"outbox,omitempty"`          // events may be missing; only the recovery choice acknowledge clears the record
	Expected       bool  `json:"expected,omitempty"`        // every application causes it, so status only counts it
	Automatic      bool  `json:"automatic,omitempty"`       // a repair is queued, so Fix is optional
	NeedsApproval  bool  `json:"needs_approval,omitempty"`  // the recovery choice delete applies
	DeletesWaiting int64 `json:"deletes_waiting,omitempty"` // for that choice, once they are counted

	Pattern string `json:"pattern,omitempty"` // selects the table for that choice

	// These describe a held-back table.
	Original string `json:"original,omitempty"` // the table that it was made from
	HasRows  bool   `json:"has_rows,omitempty"`
	Dropped  bool   `json:"dropped,omitempty"` // the recovery choice acknowledge clears the record
}

// CheckedTable is the outcome of the automatic comparisons of one table.
type CheckedTable struct {
	Table     string    `json:"table"`
	Equal     time.Time `json:"equal,omitzero"` // when it was last proven equal
	Rows      int64     `json:"repaired_rows"`
	Deletes   int64     `json:"deleted_keys"`
	Problem   string    `json:"problem,omitempty"`   // of the last attempt
	Uncovered bool      `json:"uncovered,omitempty"` // it cannot be compared
}

// unrepairedFor returns the age of the oldest drift that auto_repair should have resolved.
func (s SinkNotes) unrepairedFor() (age time.Duration) {
	for _, d := range s.Drift {
		if d.Automatic || d.NeedsApproval {
			age = max(age, time.Since(d.Since))
		}
	}
	return age
}

// Paused is the State of a paused sink, and of a destination that has no other
// subscriber.
const Paused = "paused"

// Rewinding is the State of a sink that is repeating earlier changes.
const Rewinding = "rewinding"

// Waiting is the State of a destination without sinks before its first
// subscription. Its source is not read yet.
const Waiting = "waiting"

// Standby is the State of a destination whose lease this process is waiting
// for.
const Standby = "standby"

// Healthy reports whether the destination and its snapshots work, and the source
// still has every binlog that a sink or client needs.
func (d *Destination) Healthy() bool {
	return d.up() && (d.Snapshot == nil || d.Snapshot.Error == "")
}

// up is Healthy without the snapshots, which have their own metric.
func (d *Destination) up() bool {
	return d.Error == "" && (d.Retention == nil || !d.Retention.Purged)
}

// Healthy reports whether the sink works.
func (s *Sink) Healthy() bool { return s.Error == "" }

// Healthy reports whether everything works.
func (r *Report) Healthy() bool {
	for i := range r.Destinations {
		d := &r.Destinations[i]
		if !d.Healthy() || slices.ContainsFunc(d.Sinks, func(s Sink) bool { return !s.Healthy() }) {
			return false
		}
	}
	return !slices.ContainsFunc(r.Nodes, func(n Node) bool { return n.Error != "" })
}

// Ready reports whether every destination is connected to its source, or is
// waiting without error for its lease, its first client or the end of a pause.
// It does not count as waiting before its start position is fixed.
func (r *Report) Ready() bool {
	for i := range r.Destinations {
		if d := &r.Destinations[i]; !d.Connected && !d.waitsWithoutError() {
			return false
		}
	}
	return len(r.Destinations) > 0
}

// waitsWithoutError ignores a stuck reader, which affects only health.
func (d *Destination) waitsWithoutError() bool {
	waits := d.State == Standby || d.State == Waiting || d.State == Paused
	return waits && !d.StartPending && (d.Error == "" || errcode.Parse(d.Error).Code == errcode.EngineReaderStuck)
}
