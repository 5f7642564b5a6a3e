package config

import "slices"

// Destination is one source and its change stream.
type Destination struct {
	// Letters, digits, `-` and `_`. If there are several pipelines, each needs one. Give the first its default, so that
	// it is not [renamed](../guide/failures.md#renamed-pipelines).
	// Default: the URL's database, or `mysql`.
	Name string `yaml:"name" effect:"rows"`
	// The [source](#source), as a section or a URL.
	// Required.
	Source Source `yaml:"source" effect:"tuning"`
	// [Table patterns](#table-patterns) to capture.
	// Default: the URL's database, or all.
	Tables []string `yaml:"tables" effect:"messages"`
	// Where to start without a saved position: `earliest`, `latest`, `gtid:SET`, `FILE:OFFSET` or a time. A purged time
	// is a lost position. `snapshot` is `latest` plus a snapshot for each sink without a position, including sinks
	// added later. Without this key, only mirrors get that snapshot. [Keep the key](../guide/operating.md#add-a-sink)
	// after the first run.
	Start string `yaml:"start" default:"latest" effect:"tuning"`
	// `history` keeps a [schema history](../guide/mysql.md#schema-history). `log` takes column names and keys only from
	// the binlog, and needs `binlog_row_metadata=FULL`.
	// Default: `history`.
	Schema string `yaml:"schema" enum:"history,log" effect:"tuning"`
	// For MariaDB's system-versioned tables. `current` publishes changes to current rows. `raw` adds history rows, and keeps
	// the row end column in the key. `live` is `current` for period columns called `row_start` and `row_end`, and `raw` for
	// others.
	// Default: current.
	Versioned string `yaml:"system_versioned" enum:"current,live,raw" effect:"rows"` // stays empty if omitted, which means current
	// The buffer between the source and the slowest sink.
	Ring Ring `yaml:"ring" effect:"tuning"`
	// A sink that blocks others this long gets its own binlog reader until it catches up. With `0s`, one stalled sink
	// stalls all.
	DetachAfter Duration `yaml:"detach_after" default:"5s" effect:"tuning"`
	// The [sinks](#sinks). Required unless you use the Canal server or embed binlogmq.
	Sinks []Sink `yaml:"sinks"`
	// Settings for all snapshots. Changes to `tables` and `where` apply to later requests.
	Snapshot Snapshot `yaml:"snapshot"`

	// When the saved position is not in the binlog: `stop`, or apply the
	// [choice](../guide/failures.md#the-binlog-was-purged) `earliest`, `latest` or `snapshot`.
	OnLostPosition string `yaml:"on_lost_position" enum:"stop,earliest,latest,snapshot" default:"stop" effect:"tuning"`
	// When a change that may affect a captured table is logged as SQL: `stop`, or `skip` it, including the result of
	// `CREATE TABLE ... SELECT`.
	StatementFormat string `yaml:"statement_format" enum:"stop,skip" default:"stop" effect:"tuning"`
	// When a table's definition is lost or unsupported: `stop`, or `skip` its rows.
	OnTableError string `yaml:"on_table_error" enum:"stop,skip" default:"stop" effect:"tuning"`

	// [Columns that no sink, client or snapshot gets](../guide/rules.md#columns-hidden-from-all-sinks).
	Columns []ColumnSelection `yaml:"columns" effect:"rows"`
	// The least time between two reads of the live binlog, so that the brokers get batches. It adds half of that to the
	// latency, but only under steady load. At most `1s`; `0` turns it off.
	Linger Duration `yaml:"linger" default:"10ms" effect:"local"` // stored digests never had it

	widened bool // Tables starts with the pattern that Config.widen added
}

// Values of Destination.OnTableError, the policy for rows that cannot be decoded.
const (
	TableStop = "stop"
	TableSkip = "skip" // logged and counted
)

// Values of Destination.StatementFormat, the policy for changes that the binlog
// records as SQL statements instead of rows.
const (
	StatementStop = "stop"
	StatementSkip = "skip" // logged and counted
)

// Values of Destination.Versioned, for MariaDB's system-versioned tables.
const (
	VersionedCurrent = "current" // changes to current rows
	VersionedLive    = "live"    // likewise, but only if the period columns are row_start and row_end
	VersionedRaw     = "raw"     // all logged changes, including history rows
)

// Values of Destination.OnLostPosition, the policy for a saved position that is
// not in the binlog.
const (
	LostStop     = "stop"
	LostEarliest = "earliest" // resume at the start of the oldest binlog
	LostLatest   = "latest"   // resume at the end of the binlog
)

// These values of Destination.Start and Destination.OnLostPosition stream from
// the end of the binlog and also take a snapshot of existing rows.
const (
	StartSnapshot = "snapshot"
	LostSnapshot  = "snapshot"
)

// Snapshots reports whether the destination requests snapshots automatically.
func (d *Destination) Snapshots() bool {
	return d.Start == StartSnapshot || d.OnLostPosition == LostSnapshot || d.Snapshot.AddedTables ||
		slices.ContainsFunc(d.Sinks, func(s Sink) bool { return s.Mirror })
}

// Snapshot configures the scope and speed of snapshots.
type Snapshot struct {
	// Table patterns. Each must overlap the pipeline's `tables`.
	// Default: all captured.
	Tables []string `yaml:"tables" effect:"rows"`
	// SQL conditions by table: `{shop.orders: "id > 1000"}`. They do not filter the stream.
	Where map[string]string `yaml:"where" effect:"rows"`
	// Limit on rows scanned per second and per query; 0 means none. It covers all workers.
	// Default: `0`.
	RowsPerSecond int64 `yaml:"rows_per_second" effect:"tuning"`
	// Approximate result size per query, 16KiB to 8MiB.
	// Default: `1MiB`, or `512KiB` if `max_pending` is below 4MiB.
	ChunkBytes Bytes `yaml:"chunk_bytes" effect:"tuning"`
	// Limit on chunks kept in the state store until they are acknowledged. Above it, reading waits for the running
	// sinks and clients.
	// Default: `64MiB`, or `256MiB` with `meta.file`.
	MaxPending Bytes `yaml:"max_pending" effect:"tuning"`
	// Concurrent queries, 1 to 32, each with one connection. With 1, rows arrive in table and key order.
	Workers int `yaml:"workers" default:"2" effect:"tuning"`
	// Snapshot the [tables that you add](../guide/snapshots.md#re-send-one-table) to the pipeline or a sink.
	// Default: true under `start: snapshot`.
	AddedTables bool `yaml:"added_tables" effect:"tuning" empty:"error"` // for the default, see [Destination.LoadsAddedTables]

	declinesAdded bool // the file has added_tables: false
}

// Source is the database server of a destination, or its failover group.
type Source struct {
	// A connection URL, instead of `address`.
	URL Secret `yaml:"url"` // resolving moves its parts to the other fields
	// `host:port`, a Unix socket path or a URL. A list is a [failover group](../guide/failover.md#follow-a-failover); a first start
	// takes the first that answers.
	// Required without a URL.
	Address Strings `yaml:"address"`
	// Needs `REPLICATION SLAVE`, `REPLICATION CLIENT` (`BINLOG MONITOR` in newer MariaDB) and `SELECT` on the captured
	// databases.
	// Required without a URL.
	User string `yaml:"user"`
	// The password.
	Password Secret `yaml:"password"`
	// A [file](../guide/deployment.md#secrets-in-files) with the password.
	PasswordFile string `yaml:"password_file" effect:"local"`
	// Log in to Amazon RDS with [IAM](#aws-iam). Requires `tls`.
	// Default: off.
	AWSIAM *AWSIAM `yaml:"aws_iam"`
	// `false` turns [encryption](../guide/mysql.md#encryption) off. `true` or a [section](#tls) requires it.
	// Default: unverified, if the server offers it.
	TLS *TLS `yaml:"tls" accepts:"bool" empty:"error"`
	// The [replica ID](../guide/mysql.md#replica-id). It must be unique, also among pipelines.
	// Default: derived.
	ServerID uint32 `yaml:"server_id" effect:"local"`
	// Heartbeat interval. Three missed heartbeats end the connection.
	Heartbeat Duration `yaml:"heartbeat" default:"1s"`
	// Time limit for connecting and logging in.
	DialTimeout Duration `yaml:"dial_timeout" default:"10s"`
	// Largest binlog event, compressed or not. An event is usually one large row, or a whole transaction with
	// `binlog_transaction_compression`. A larger one stops the pipeline.
	// Default: `256MiB`, or less with `memory`.
	MaxEvent Bytes `yaml:"max_event" effect:"local"`

	// Publish a transaction only [after its commit](../guide/failover.md#waiting-for-commits): `always`, `never`, or with `auto` on a
	// semi-synchronous server.
	WaitForCommit string `yaml:"wait_for_commit" enum:"auto,always,never" default:"auto" effect:"local"`
	// [Patterns](#table-patterns) of captured tables that are written on a [filtered
	// replica](../guide/failover.md#replicas) itself.
	// Default: none.
	LocalTables []string `yaml:"local_tables"`

	// DisableTLS stands for "tls: false". Without it, a nil TLS means unverified TLS if the server offers it.
	DisableTLS bool `yaml:"-" diff:"tls.off" effect:"local"`
}

// Ring bounds the events held between the source and the slowest sink.
type Ring struct {
	// Size limit. A larger event passes alone.
	Bytes Bytes `yaml:"bytes" default:"16MiB"`
	// Limit on the number of events.
	Events int `yaml:"events" default:"65536"`
}
