package drift

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// SinkTable is the stored key of a record: a sink and one of its tables. An empty Table stands
// for all of Schema, and an empty Schema for all tables.
type SinkTable struct {
	Sink   string `json:"sink"`
	Schema string `json:"schema,omitempty"`
	Table  string `json:"table,omitempty"`
}

// TableOf returns the table of a sink with the given name.
func TableOf(sink string, n tablename.Name) SinkTable { return SinkTable{sink, n.Schema, n.Table} }

// TableName returns the name without the sink.
func (t SinkTable) TableName() tablename.Name {
	return tablename.Name{Schema: t.Schema, Table: t.Table}
}

// Name returns schema.table, with * for all.
func (t SinkTable) Name() string {
	return cmp.Or(t.Schema, "*") + "." + cmp.Or(t.Table, "*")
}

// Pattern returns the table pattern that selects t.
func (t SinkTable) Pattern() string {
	switch {
	case t.Schema == "":
		return "*.*"
	case t.Table == "":
		return tablefilter.Literal(tablename.Name{Schema: t.Schema}) + "*"
	}
	return tablefilter.Literal(t.TableName())
}

// IsShared reports whether t stands for several tables.
func (t SinkTable) IsShared() bool { return t.Table == "" }

// ListedTable is a table that a sink publishes. Its JSON is part of [Sink.Filled].
type ListedTable struct {
	SinkTable
	Topic    string
	Caseless bool
}

// Ref returns the table's name, and how the source compares it.
func (t ListedTable) Ref() tablename.Ref { return t.TableName().WithCaseless(t.Caseless) }

// Work is what must be done about a table.
type Work uint8

// The kinds of work.
const (
	Nothing Work = iota
	Keys         // repair the children of some parent keys
	Scan         // compare the whole table
)

// Record says that a table's messages may not match its rows, for one cause.
type Record struct {
	SinkTable
	Cause  event.DriftCause `json:"cause"`
	Detail string           `json:"detail,omitempty"` // of a recent event
	Since  time.Time        `json:"since"`            // no unresolved event was read before

	// Last is when the latest event was read. It is not saved, so that only the first
	// event costs a write. A loaded record may stand for events up to the load.
	Last time.Time `json:"-"`

	// Needs is what the latest event still needs. A scan for an earlier one is in [Proof.Due].
	Needs Work `json:"-"`

	Definition string   `json:"definition,omitempty"` // see event.Drift
	Topics     string   `json:"topics,omitempty"`     // limits a record for all tables; separated by spaces
	Columns    []string `json:"columns,omitempty"`    // see event.Drift

	Swapped bool `json:"swapped,omitempty"` // see event.Drift; it is true of all unresolved events

	Requested bool  `json:"requested,omitempty"` // an operator asked for a repair, so it needs no auto_repair
	Waiting   int64 `json:"waiting,omitempty"`   // deletes that need approval, or that it covers
	Approved  bool  `json:"approved,omitempty"`

	Unreachable string `json:"unreachable,omitempty"` // why no comparison clears it; see KeysUnreachable
}

// Includes reports whether a record for several tables applies to one.
func (r *Record) Includes(table SinkTable, topic string) bool {
	return r.Sink == table.Sink && (r.Schema == "" || r.Schema == table.Schema) && (r.Topics == "" || slices.Contains(strings.Fields(r.Topics), topic))
}

// isRemoval reports whether the cause exempts deletes from their limit.
func (r *Record) isRemoval() bool { return HasTrait(r.Cause, RemovesRows) || r.Swapped }

// HasPendingRemoval reports whether a logged statement has removed rows, and repairs have yet to deal with that.
func (t *Table) HasPendingRemoval() bool {
	return slices.ContainsFunc(t.Records, func(r Record) bool { return r.Needs != Nothing && r.isRemoval() })
}

func (r *Record) needsApproval() bool { return !r.Approved && r.Waiting > 0 }

// isUncountedDrop reports whether the table was dropped, and its keys have yet to be counted.
func (r *Record) isUncountedDrop() bool { return r.Definition != "" && r.Needs != Nothing }

func (r *Record) approvable() bool { return !r.Approved && (r.Waiting > 0 || r.isUncountedDrop()) }

// Entry is what is known about a table apart from its records.
type Entry struct {
	SinkTable
	Topic   string `json:"topic,omitempty"` // as of its last comparison
	Rows    int64  `json:"rows,omitempty"`  // republished by all repairs
	Deletes int64  `json:"deletes,omitempty"`

	Proof
	Verdict
	Rights
	Observations

	text []byte // its JSON; nil if it may have changed
}

// Proof is the evidence that a table is equal to its topic.
type Proof struct {
	Checked time.Time   `json:"checked,omitzero"`  // when the last scan began, or was given up
	Equal   time.Time   `json:"equal,omitzero"`    // when the last clean one began
	Waived  time.Time   `json:"waived,omitzero"`   // when a mirror's fill was found or declared unnecessary
	Changed time.Time   `json:"changed,omitzero"`  // when its own rules last changed, or it left or joined the sink
	NewRule time.Time   `json:"new_rule,omitzero"` // when it got a column rule that its messages may not obey yet
	Void    Void        `json:"void,omitzero"`
	Partial PartialRows `json:"partial,omitzero"`
	Due     time.Time   `json:"due,omitzero"` // the latest reason for a scan that no Record has

	Unsearched time.Time `json:"unsearched,omitzero"` // the latest such input that no scan has covered

	HasTopic bool  `json:"has_topic,omitempty"` // it existed at the last scan
	Absent   int64 `json:"absent,omitempty"`    // rows that had no message, and need none
}

func (p *Proof) isUnlisted() bool { return p.Void.Reason == voidUnlisted }

// Void is evidence against a proof. Only a comparison that begins later removes it.
type Void struct {
	At     time.Time  `json:"at"`
	Reason VoidReason `json:"reason"`

	// Recheck means that repairs may have removed the differences that verify found.
	Recheck bool `json:"recheck,omitempty"`
}

// VoidReason says why a proof is void. Its values are stored.
type VoidReason string

const (
	voidAcknowledged VoidReason = "acknowledged"
	voidVerify       VoidReason = "verify"
	voidTopicLoss    VoidReason = "topic_loss"
	voidAccess       VoidReason = "access"
	voidUnlisted     VoidReason = "unlisted"
	voidRewind       VoidReason = "rewind"
)

// Verdict is what the last attempt to compare a table has left.
type Verdict struct {
	Problem  string          `json:"problem,omitempty"`  // why it did not prove the table equal
	Obstacle policy.Obstacle `json:"obstacle,omitempty"` // why repairs do not make it equal
	Blocked  int64           `json:"blocked,omitempty"`  // the keys concerned
	Fix      string          `json:"fix,omitempty"`      // if the obstacle does not imply it
	Basis    string          `json:"basis,omitempty"`    // a hash of the settings that may remove the obstacle
	Others   OtherKeys       `json:"others,omitzero"`
	Recount  Recount         `json:"recount,omitzero"`

	Failures int       `json:"-"` // attempts in a row
	RetryAt  time.Time `json:"-"`

	// No result outlasts a restart, so these need not be saved.
	repaired time.Time // when a repair last ended
	worsened time.Time // when a repair of some keys last added to the obstacle
}

// The obstacles that prevent a comparison. Verdict.Problem describes them.
const (
	NotComparable policy.Obstacle = "not_comparable"
	Failing       policy.Obstacle = "failing"
	Missing       policy.Obstacle = "missing" // the table is gone, and nothing says which keys were its own
)

func (v *Verdict) unblock() {
	v.Obstacle = ""
	v.Blocked = 0
	v.Fix = ""
	v.Basis = ""
	v.Recount = Recount{}
}

// Incomparable reports whether a comparison of the table would have no meaning.
func (v *Verdict) Incomparable() bool { return v.Obstacle == NotComparable || v.Obstacle == Missing }

// OtherKeys counts the keys without a row whose last message is from another producer.
type OtherKeys struct {
	Keys int64 `json:"keys,omitempty"`

	// The remaining fields describe those that an operator may adopt.
	Adoptable int64      `json:"adoptable,omitempty"`
	Counted   time.Time  `json:"counted,omitzero"` // when that number last changed
	Producers []string   `json:"producers,omitempty"`
	Ends      [][2]int64 `json:"ends,omitempty"`    // the segment and offset at which the count ended, by partition
	Adopted   bool       `json:"adopted,omitempty"` // until the next repair ends
}

// AddProducer notes a producer of adoptable keys.
func (o *OtherKeys) AddProducer(name string) { o.Producers = withProducer(o.Producers, name) }

func withProducer(names []string, name string) []string {
	if len(names) >= maxProducers || len(name) > maxDetailBytes || slices.Contains(names, name) {
		return names
	}
	return append(slices.Clip(names), name)
}

// IsAdopted reports whether an adoption covers the message at a position.
func (o *OtherKeys) IsAdopted(partition int32, segment, offset int64) bool {
	return o.Adopted && int(partition) < len(o.Ends) && slices.Compare([]int64{segment, offset}, o.Ends[partition][:]) < 0
}

// Rights are the facts that widen or limit what repairs may do.
type Rights struct {
	Covered     time.Time `json:"covered,omitzero"`       // every row was published at or after this time
	Complete    time.Time `json:"complete,omitzero"`      // a scan found a message, of any age, for every row
	WasExcluded bool      `json:"was_excluded,omitempty"` // it has rows of an excluded table
	Unpublished bool      `json:"unpublished,omitempty"`  // the sink's patterns no longer select it

	Charged []DeleteCount `json:"charged,omitempty"` // the recent deletes that count against the limit
}

// deleteWindow is the period to which auto_repair.max_deletes applies.
const deleteWindow = 24 * time.Hour

// DeleteCount is the deletes of up to one hour.
type DeleteCount struct {
	Until time.Time `json:"until"`
	Keys  int64     `json:"keys"`
}

// RecentDeletes returns the keys that count against the limit.
func (r *Rights) RecentDeletes(now time.Time) (keys int64) {
	for _, c := range r.Charged {
		if now.Sub(c.Until) < deleteWindow {
			keys += c.Keys
		}
	}
	return keys
}

func (r *Rights) charge(keys int64, now time.Time) {
	r.Charged = slices.DeleteFunc(slices.Clone(r.Charged), func(old DeleteCount) bool { return now.Sub(old.Until) >= deleteWindow })
	if last := len(r.Charged) - 1; last >= 0 && r.Charged[last].Until.Truncate(time.Hour).Equal(now.Truncate(time.Hour)) {
		keys += r.Charged[last].Keys
		r.Charged = r.Charged[:last]
	}
	r.Charged = append(r.Charged, DeleteCount{now, keys})
}

// restricts reports whether forgetting the rights would allow more than they do.
func (r *Rights) restricts(now time.Time) bool { return r.WasExcluded || r.RecentDeletes(now) > 0 }

// Observations are what the source and the broker have said about a table.
type Observations struct {
	Listed      time.Time `json:"listed,omitzero"`  // when a mirror first saw it; kept until it is equal
	Dropped     time.Time `json:"dropped,omitzero"` // when it was last known not to exist, unless it has returned
	TableDenied Denial    `json:"table_denied,omitzero"`
	TopicDenied Denial    `json:"topic_denied,omitzero"`
	Start       *int64    `json:"start,omitempty"` // see TopicObserved; nil before the first
	End         int64     `json:"end,omitempty"`   // see TopicObserved

	Compaction ownership.Compaction `json:"compaction,omitzero"`

	CompactCommand string `json:"-"` // if a mirror's topic expires messages
	PolicyUnknown  bool   `json:"-"` // it only may
	topicAbsent    bool   // a mirror's topic did not exist at the last look
	losses         int    // the scans that this has caused since the process started
	shortfall      int64  // see TopicObserved
}

// Denial is a missing permission to read.
type Denial struct {
	Problem string `json:"problem"`
	Fix     string `json:"fix"`
	Parent  bool   `json:"parent,omitempty"` // it concerns an ancestor; the table itself is readable

	// OwnKeys, with Parent, means that only the table's own foreign keys are hidden. It may have none.
	OwnKeys bool `json:"own_keys,omitempty"`
}

// expectsTable reports whether a mirror has seen the table, and knows of nothing that removed it.
func (o *Observations) expectsTable() bool { return o.Start != nil && o.Dropped.IsZero() }

// PreventsWork reports whether the table or its topic cannot be read.
func (o *Observations) PreventsWork() bool {
	unreadable := o.TableDenied != Denial{} && !o.TableDenied.Parent
	return unreadable || o.TopicDenied != Denial{}
}

func (o *Observations) hasDenial() bool { return cmp.Or(o.TableDenied, o.TopicDenied) != Denial{} }

// Sink is what applies to the comparisons of all tables of a sink.
type Sink struct {
	AuditStarted time.Time `json:"started"` // of the current or last audit
	Auditing     bool      `json:"running,omitempty"`

	Digest    string       `json:"digest,omitempty"`   // of the settings that a proof rests on; "" without auto_repair
	Output    SettingsHash `json:"output,omitzero"`    // names these settings; a proof from before them is void
	Selection SettingsHash `json:"selection,omitzero"` // earlier messages do not show which rows belong in a topic

	// Base and Rules are the two parts of Digest. Base is "" if they are unknown.
	Base  string `json:"base,omitempty"`
	Rules []Rule `json:"rules,omitempty"`

	// Oversize is a hash of the settings that decide which rows become stubs. Proofs rest on them
	// too, but they are not in Digest, which must keep its value across an upgrade.
	Oversize string `json:"oversize,omitempty"`

	Server string `json:"server,omitempty"` // see ServerObserved
	Break  Break  `json:"break,omitzero"`

	RowImage     RowImage `json:"row_image,omitzero"`
	rowImageSeen time.Time

	Filled          string   `json:"filled,omitempty"`           // a hash of the tables and settings of a mirror's last complete fill
	ActiveProducers []string `json:"active_producers,omitempty"` // others that have written since the sink first started

	Moved time.Time `json:"moved,omitzero"` // when it last began to publish to another cluster
}

// SettingsHash records since when some settings of a sink have been the same.
type SettingsHash struct {
	Hash  string    `json:"hash"`
	Since time.Time `json:"since,omitzero"` // zero if they never changed
}

// UnchangedSince reports whether the settings are known to have applied at a time.
func (s SettingsHash) UnchangedSince(at time.Time) bool { return s.Hash != "" && at.After(s.Since) }

// Settings are those of a sink that the rules depend on.
type Settings struct {
	AutoRepair  bool
	Mirror      bool
	KeepDropped bool          // see Keeps
	HasTopics   bool          // a file cannot be compared
	Delay       time.Duration // from the first event to its repair
	Every       time.Duration // between audits; 0 means never
	Once        bool          // the process ends after its repairs, so it postpones none

	// Interrupted means that the sink has lost changes, reads another server, or has not seen its
	// cluster yet. Each reaches the ledger only when the sink runs again.
	Interrupted bool
}

// Repairs reports whether the sink is expected to repair a record.
func (s Settings) Repairs(r *Record) bool { return s.HasTopics && (s.AutoRepair || r.Requested) }
