package errcode

// Errors of the source connection.
var (
	SourceInvalidOptions = define("SOURCE_INVALID_OPTIONS", KindExternal|NeedsEdit|OnlyDelays|ConcernsNode,
		"The position in `start` or in the command is invalid.", "")
	SourceUnreachable = define("SOURCE_UNREACHABLE", OnlyDelays|ConcernsNode,
		"The source does not accept connections or sends no heartbeats. binlogmq keeps retrying.",
		"Check `source.address`, the firewall and the server.")
	SourceTLS = define("SOURCE_TLS", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The TLS handshake failed, or the source needs [encryption](../guide/mysql.md#encryption) that is off.",
		"Check `source.tls`. For old protocols and ciphers, set `allow_legacy`.")
	SourceLoginFailed = define("SOURCE_LOGIN_FAILED", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The source [refused the login](../guide/failures.md#refused-logins).",
		"Correct the user, the password or the account's host. `REQUIRE SSL` also needs TLS.")
	SourceConnectionLimit = define("SOURCE_CONNECTION_LIMIT", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The server or the account allows too few [connections](../guide/snapshots.md#speed-and-load).",
		"Raise `max_connections`, `max_user_connections` or the account's limits.")
	SourceHostBlocked = define("SOURCE_HOST_BLOCKED", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The source blocked this host after too many failed connections.",
		"Run `FLUSH HOSTS` (from MySQL 8.0: `TRUNCATE TABLE performance_schema.host_cache`).")
	SourcePrivilegeMissing = define("SOURCE_PRIVILEGE_MISSING", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The account lacks a replication privilege, or SELECT on a captured table.",
		"Grants on individual columns are not enough.")
	SourceBinlogDisabled = define("SOURCE_BINLOG_DISABLED", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The source writes no binlog.",
		"Set `log_bin` and restart the server.")
	SourceBinlogFormat = define("SOURCE_BINLOG_FORMAT", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"`binlog_format` is not `ROW`.",
		"After you set it, existing sessions must reconnect.")
	SourceMetadataRequired = define("SOURCE_METADATA_REQUIRED", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"`schema: log` needs `binlog_row_metadata=FULL` on the source.", "")
	SourceBinlogFiltered = define("SOURCE_BINLOG_FILTERED", KindContent,
		"`binlog-do-db` or `binlog-ignore-db` keeps a captured database out of the binlog.",
		"Change the option, restart the server and take a snapshot, or exclude the database.")
	SourceReplicaNotLogging = define("SOURCE_REPLICA_NOT_LOGGING", KindContent,
		"The source is a replica that does not log replicated changes.",
		"Set `log_replica_updates` (or `log_slave_updates`), or read from its primary. Then take a snapshot.")
	SourceServerIDConflict = define("SOURCE_SERVER_ID_CONFLICT", KindConflict,
		"The source or another replica uses the same server ID.",
		"If a dead process has left its connection, run the `KILL` in the message. Only an unrelated replica needs [another ID](../guide/mysql.md#replica-id).")
	SourceDumpFailed = define("SOURCE_DUMP_FAILED", OnlyDelays|ConcernsNode,
		"The source cannot send its binlog.",
		"See its error log. `server_id` must not be 0, and MariaDB's `binlog_storage_engine` must be unset. A complaint about `max_allowed_packet` usually means a wrong offset.")
	SourceBinlogCorrupt = define("SOURCE_BINLOG_CORRUPT", RarelyReadable,
		"An event was corrupt on three consecutive reads.",
		"Try another replica.")
	SourceEventTooLarge = define("SOURCE_EVENT_TOO_LARGE", NeedsEdit|OnlyDelays,
		"A binlog event exceeds `source.max_event`.",
		"Raise the limit, and allow eight times that much memory.")
	SourceReplicationStopped = define("SOURCE_REPLICATION_STOPPED", KindExternal|OnlyDelays|ConcernsNode,
		"The source is a stopped replica, or has left its Galera cluster or group.",
		"Restart replication, or list the other servers in `source.address`. Make a promoted replica writable, and remove its replication settings.")
	SourceReplicationFiltered = define("SOURCE_REPLICATION_FILTERED", KindExternal|OnlyDelays|ConcernsNode,
		"The source is a [replica whose filters](../guide/failover.md#replicas) exclude captured tables.",
		"If they are written there, list them in `source.local_tables`. Otherwise read from the primary, or restore them without the filter. Then take a snapshot.")
	SourceAwaitingPrimary = define("SOURCE_AWAITING_PRIMARY", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The semi-synchronous primary is lost, so binlogmq [waits for a writable server](../guide/failover.md#after-a-semi-synchronous-primary).",
		"Promote a replica, and list it in `source.address`.")
	SourceCommitPending = define("SOURCE_COMMIT_PENDING", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The source has logged transactions that it has not [committed](../guide/failover.md#waiting-for-commits).",
		"Bring back a semi-synchronous replica, or promote one. On a replica without GTIDs, wait.")
	SourceCommitsHidden = define("SOURCE_COMMITS_HIDDEN", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"`source.wait_for_commit` is `always`, but the source [cannot show](../guide/failover.md#waiting-for-commits) which transactions have committed.",
		"Enable GTIDs or `binlog_order_commits`, or use `auto`.")
	SourceDiverged = defineStandard("SOURCE_DIVERGED", KindOtherBinlog,
		"Another listed server has new transactions of its own, and lacks some that were published.",
		"Repair replication, or remove the wrong server from `source.address`.")
	SourceUnloggedTransactions = define("SOURCE_UNLOGGED_TRANSACTIONS", KindPurge,
		"`gtid_purged` has gained transactions that were never in the binlog, usually from a loaded dump.",
		"If no captured table changed, `--choice earliest` skips nothing else.")
	SourceBinlogPurged = define("SOURCE_BINLOG_PURGED", KindPurge,
		"The source purged changes before binlogmq read them.",
		"Increase its binlog retention.")
	SourcePositionLost = define("SOURCE_POSITION_LOST", KindOtherBinlog,
		"The binlog does not contain the saved position.", "")
	SourceInvalidPosition = define("SOURCE_INVALID_POSITION", KindOtherBinlog,
		"The requested position is not a transaction end in this server's binlog.",
		"Use an offset from `SHOW BINLOG EVENTS`, or a GTID set between `gtid_purged` and `gtid_executed`.")
	SourceGTIDModeChanged = define("SOURCE_GTID_MODE_CHANGED", OnlyDelays,
		"The source cannot send unread transactions in its current `gtid_mode`.",
		"Set the [permissive mode](../guide/failover.md#changing-gtid_mode) in the message until all sinks have caught up.")
	SourceGTIDOutOfOrder = define("SOURCE_GTID_OUT_OF_ORDER", NeverReadable,
		"MariaDB reused or lowered a GTID sequence number.",
		"Enable `gtid_strict_mode`.")
	SourceTransactionChanged = define("SOURCE_TRANSACTION_CHANGED", KindOtherBinlog,
		"After a reconnect, a partly published transaction is missing or different.", "")
)

// Errors of snapshots.
var (
	SnapshotTableUnreadable = define("SNAPSHOT_TABLE_UNREADABLE", OnlyDelays,
		"A snapshot cannot read a table. Streaming continues.", "")
	SnapshotRowTooLarge = define("SNAPSHOT_ROW_TOO_LARGE", OnlyDelays,
		"A row exceeds `source.max_event`, or a JSON value or virtual column exceeds `max_allowed_packet`.",
		"Raise that limit.")
	SnapshotRequestRejected = define("SNAPSHOT_REQUEST_REJECTED", OnlyDelays,
		"A snapshot request has an invalid table or condition.",
		"Cancel it if it was queued, and correct it.")
	SnapshotConditionNotAllowed = define("SNAPSHOT_CONDITION_NOT_ALLOWED", OnlyDelays,
		"A condition sent to the admin API uses SQL that is [not permitted](../guide/snapshots.md#conditions).",
		"Simplify it, or put it in `snapshot.where`.")
	SnapshotQueueFull = define("SNAPSHOT_QUEUE_FULL", OnlyDelays,
		"The pipeline already has 16 queued snapshots.",
		"Wait, or cancel one.")
	SnapshotNoTables = define("SNAPSHOT_NO_TABLES", OnlyDelays,
		"An automatic snapshot matches no visible table.",
		"Correct `tables`, `snapshot.tables` or the grants, or cancel it.")
	SnapshotStalled = define("SNAPSHOT_STALLED", OnlyDelays,
		"`snapshot.max_pending` is reached, and a sink or client has stalled for a minute.",
		"Fix it, pause the sink, or disconnect the client.")
	SnapshotCommitPending = defineStandard("SNAPSHOT_COMMIT_PENDING", OnlyDelays,
		"The source has not confirmed for a minute that logged transactions are visible to SELECT. The snapshot keeps retrying.",
		"Check semi-synchronous replicas and stalled sinks; without GTIDs, set `binlog_order_commits=ON`.")
	SnapshotPositionLost = define("SNAPSHOT_POSITION_LOST", KindOtherBinlog,
		"Saved snapshot chunks no longer fit the stream: the source lost transactions, or only part of the state was restored.", "")
	SnapshotStateCorrupt = define("SNAPSHOT_STATE_CORRUPT", KindSnapshotState,
		"Saved snapshot state cannot be read.",
		"After the choice `discard`, request the snapshot again.")
)
