package connector

import (
	"context"
	"crypto/tls"
	"log/slog"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/auth/credential"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/internal/value/removal"
)

// Options configures a [Connector].
type Options struct {
	Env

	// Config is a validated destination. The connector does not read its sinks. Tables, Columns,
	// TLS, PasswordFunc and Origin are built from it by the caller.
	Config config.Destination

	TLS         *tls.Config          // nil: as Config.Source.DisableTLS says; an empty ServerName is set to the address's host
	Tables      *tablefilter.Filter  // captured tables; nil means all user tables
	Columns     ColumnSelector       // captured columns; nil means all
	Reader      int                  // gives concurrent Connectors of a destination distinct replica identities; only 0 reads snapshots
	Skips       map[event.GTID]int64 // transactions to skip, with the number of ordinals that each takes
	ChunkRows   int                  // the most rows in a chunk of a snapshot; 0: 16384
	ReadTimeout time.Duration        // idle time after which the connection counts as lost; 0: three heartbeats
	PollPeriod  time.Duration        // how often the source is asked for its position; 0: 2 s
	HeldXA      int                  // as [binlog.Options]
	Logger      *slog.Logger         // nil: slog.Default

	// PasswordFunc, if set, replaces the configured password and is called for each connection.
	// After one successful login, a rejected password is retried, with growing pauses
	// that all Connectors of the process share. Another password is tried at once.
	PasswordFunc func(ctx context.Context, address string) (string, error)

	// SkipsAt is like Skips for transactions that are identified by position. Its
	// keys have only ServerUUID, File and Start.
	SkipsAt map[event.TxnID]int64

	// LaterNames makes a reader search its backlog for renames before it starts,
	// so that the lineage of a row includes the later names of its table.
	LaterNames bool

	// RulesNameColumns makes [Connector.TraceLineage] scan even without column rules, unless RuleDigest is set.
	RulesNameColumns bool

	// RepairsCascades silences the warning of Check about foreign key actions.
	RepairsCascades bool

	// Mirrors is the number of sinks that compare and repair tables. Check counts their connections.
	Mirrors int

	// Defaults makes readers look up the column defaults that neither the schema
	// history nor a statement determines.
	Defaults bool

	// RowQueryLength is as in [binlog.Options]. If it is set, Check also tests that the source logs the SQL.
	RowQueryLength int

	// Origin lets the pause after a refused login follow the secrets of a configuration file. It is opaque.
	Origin credential.Origin
}

// Env connects a reader to its destination's saved state and subscribers. Every field is optional.
type Env struct {
	History   *schema.History // shared by a destination's Connectors; nil keeps it in memory
	Snapshots *snapshot.Log   // shared by a destination's Connectors; nil disables snapshots

	// Selector is shared by a destination's Connectors. If it is nil, the Connector
	// chooses among the source's addresses on its own.
	Selector *Selector

	// RuleDigest, if set, replaces Options.LaterNames. It identifies the current column rules, and returns
	// "" if there are none. The digest is saved after a search, and readers with the same one skip it.
	RuleDigest func() string

	// OnStatement, if set, is called for each DDL statement that a reader emits. It
	// must not block.
	OnStatement func(*event.Statement)

	// OnRows, if set, is called before a table's first rows, and again if its definition or lineage changes. It must not block.
	OnRows func(*event.Table)

	// Drift, if set, receives the events that change captured tables without row events.
	// Readers save them before they deliver later events.
	Drift event.DriftRecorder

	// WantsParents, if set, reports whether Drift needs [event.Drift.Parents]. It must not block.
	WantsParents func() bool

	// SkipsUpdates, if set, reports whether any of these subscriptions, or without any of all,
	// may ignore an update that keeps a row's key. Their snapshots then include the rows
	// that are updated while they are read. It must not block.
	SkipsUpdates func(clients []string) bool

	// NeededColumns, if set, returns which columns of a table these subscriptions, or without any
	// all, need in a snapshot. Chunks are saved without the values of the others. Nil means all.
	NeededColumns func(ctx context.Context, clients []string, t *event.Table) ([]bool, error)

	// HeldBack, if set, matches the tables that none of these subscriptions, or without any of all,
	// would get. Their snapshots do not read them.
	HeldBack func(clients []string) func(tablename.Ref) bool

	// Recipients, if set, may withhold some tables of a snapshot from some of its recipients.
	// A nil result withholds none.
	Recipients func(context.Context, *snapshot.Request) (RecipientsOf, error)

	// GuardRemovals, if set, enforces [snapshot.Repair.Compared]. It is opaque.
	GuardRemovals removal.NewGuard

	// ReplicaSeed distinguishes the replica identities of programs that have the same host
	// name and destination. Keep it across restarts. It is ignored if source.server_id is set.
	ReplicaSeed string

	// FormerHost names a host that has provably stopped reading for this state, for example
	// because it has lost its lease. Read replaces a connection that it has left with source.server_id.
	FormerHost string

	// OnGap, if set, saves a transaction without a GTID that the source has refused to send.
	// Pass the last one as Gap. Once its file is purged, nothing else shows that it was not read.
	OnGap func(context.Context, event.TxnID) error
	Gap   event.TxnID

	// OnPurge, if set, saves that Drift has a record for purged files which may hide such a
	// transaction. Pass the last value as Purge, so that a restart does not report them again.
	OnPurge func(context.Context, string) error
	Purge   string
}

// start returns where a destination without cursors begins. A snapshot covers the existing rows.
func (o *Options) start() string {
	if o.Config.Start == config.StartSnapshot {
		return "latest"
	}
	return o.Config.Start
}

// allVersions reports whether the history rows of MariaDB's system-versioned tables are
// captured. It affects ordinals.
func (o *Options) allVersions() bool { return o.Config.Versioned == config.VersionedRaw }

// declaredPeriods reports whether history rows are also omitted if the period columns are not
// called row_start and row_end. It affects ordinals.
func (o *Options) declaredPeriods() bool {
	return o.Config.Versioned == config.VersionedCurrent || o.Config.Versioned == ""
}

// localTables returns nil without source.local_tables, because an empty filter matches all tables.
func (o *Options) localTables() *tablefilter.Filter {
	if len(o.Config.Source.LocalTables) == 0 {
		return nil
	}
	local, _ := tablefilter.New(o.Config.Source.LocalTables) // the patterns are validated
	return local
}

// tables is the filter of captured tables, which compares names as the server does.
func (o *Options) tables(sv *source.Server) *tablefilter.Filter { return o.Tables.For(sv.Caseless()) }

func (o *Options) takesSnapshots() bool { return o.Snapshots != nil && o.Reader == 0 }

// RecipientsOf returns the subscriptions that get a table of a snapshot, or none for all. ok is
// false if nobody does.
type RecipientsOf func(tablename.Ref) (clients []string, ok bool)
