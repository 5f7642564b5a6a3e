package event

import (
	"context"

	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Drift is an event that can change the rows of a table, or its messages, without
// row events.
type Drift struct {
	Schema   string // "" means all tables
	Table    string // "" means all tables of Schema
	Caseless bool   // as in Table
	Cause    DriftCause
	Detail   string
	Topic    string // limits an event for all tables to those of one topic

	// RepairOnly limits the event to sinks with automatic repair, as DriftAlter always is.
	RepairOnly bool

	// Clients, unless it is nil, limits the event to the sinks with these client IDs, and those with automatic repair.
	// With DriftRepeated, it limits the event to the former.
	Clients []string

	From      tablename.Name // with DriftRename: the table's previous name
	Refreshed bool           // with DriftRename: it stems from the table that it replaces, as by CREATE TABLE ... LIKE
	Swapped   bool           // with DriftExchange: it is an EXCHANGE PARTITION, so the missing rows went to another table

	// Columns has, with DriftCascade, those that ON UPDATE CASCADE gives new values. With
	// DriftAlter it has the new ones, if the other columns and the key are unchanged.
	// With DriftPartialRow it has a missing one that may be generated.
	Columns []string

	// Parents has the keys that triggered a cascade, if they are wanted and known. It is
	// opaque. The events for the tables of one cascade share it.
	Parents *foreignkey.Trigger

	// Definition is the last definition of a dropped table, if it is known. It is
	// opaque, and lets a repair delete the table's keys.
	Definition string

	// Tables has an event for each table of a dropped database, if all their
	// definitions are known. Otherwise it is nil. With Topic, it has the tables of that topic, if they are known.
	Tables []Drift
}

// NewDrift returns an event for a table, or for all tables of a database.
func NewDrift(r tablename.Ref, cause DriftCause, detail string) Drift {
	return Drift{Schema: r.Schema, Table: r.Table, Caseless: r.Caseless, Cause: cause, Detail: detail}
}

// Ref returns the name in d, and how the source compares it.
func (d Drift) Ref() tablename.Ref {
	return tablename.Ref{Schema: d.Schema, Table: d.Table, Caseless: d.Caseless}
}

// DriftCause classifies a [Drift]. Its values are stored, and shown to users.
type DriftCause string

// The causes of drift. Each has a row of traits in control/mirror/drift/causes.go.
const (
	DriftCascade        DriftCause = "cascade"          // a foreign key action
	DriftTruncate       DriftCause = "truncate"         // TRUNCATE TABLE
	DriftPartitionDrop  DriftCause = "partition_drop"   // DROP or TRUNCATE PARTITION
	DriftExchange       DriftCause = "exchange"         // a partition or tablespace was exchanged, converted or imported
	DriftDrop           DriftCause = "drop"             // the table was dropped or renamed away
	DriftRename         DriftCause = "rename"           // another table took the name
	DriftAlter          DriftCause = "alter"            // a statement that is not known to leave rows and keys alone
	DriftKeyChange      DriftCause = "key_change"       // messages with the earlier keys are never replaced or deleted
	DriftSkipped        DriftCause = "skipped"          // a transaction, a statement or unreadable rows
	DriftLostPosition   DriftCause = "lost_position"    // the cursor was moved
	DriftUnlogged       DriftCause = "unlogged"         // the source has transactions that it did not log
	DriftAssumed        DriftCause = "assumed_stored"   // Kafka's recovery counted records that it could not read as the sink's own
	DriftUnkept         DriftCause = "rows_not_kept"    // the broker may discard held messages, or the rows of a table without a key
	DriftTopicRecreated DriftCause = "topic_recreated"  // the broker lost a topic, or all its messages
	DriftMessagesLost   DriftCause = "messages_lost"    // the broker lost messages that it had confirmed
	DriftAudit          DriftCause = "audit"            // a comparison found differences
	DriftPartitions     DriftCause = "partitions_added" // keys moved to other partitions
	DriftCluster        DriftCause = "cluster_changed"  // the sink now publishes to another cluster
	DriftOversized      DriftCause = "oversized"        // a repair or a fill left out a row that does not fit its topic
	DriftFill           DriftCause = "fill"             // a mirror lacks rows that are older than its settings
	DriftPartialRow     DriftCause = "partial_row"      // a message lacks columns that its row image did not have
	DriftRepeated       DriftCause = "repeated"         // a snapshot may have duplicated rows of a table without a key
	DriftHeldBack       DriftCause = "held_back"        // the table is not published, because of the table that it was made from
)

// DriftRecorder receives drift. It is safe for concurrent use.
type DriftRecorder interface {
	// Record notes an event in memory. It is called often, and does not block.
	Record(Drift)
	// Save makes the noted events durable. It must succeed before a cursor passes them.
	Save(context.Context) error
}
