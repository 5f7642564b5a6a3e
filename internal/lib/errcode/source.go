package errcode

// Errors of the source connection.
var (
	SourceInvalidOptions = define("SOURCE_INVALID_OPTIONS", KindExternal|NeedsEdit|OnlyDelays|ConcernsNode,
		"The start position is invalid.",
		"Correct `start`, or the position in the command.")
	SourceUnreachable = define("SOURCE_UNREACHABLE", OnlyDelays|ConcernsNode,
		"The source does not accept connections or sends no heartbeats. binlogmq keeps retrying.",
		"Check `source.address`, the firewall and the server.")
	SourceTLS = define("SOURCE_TLS", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The TLS handshake failed. Or the connection is not encrypted, and the source requires TLS or asks for the password in clear text.",
		"Enable TLS on the server. Check `ca`, `server_name`, `cert`, `key` and the [server's certificate](../guide/mysql.md#encryption). For old protocols and ciphers, set `allow_legacy`. Attempts [slow down](../guide/failures.md#refused-logins) meanwhile.")
	SourceLoginFailed = define("SOURCE_LOGIN_FAILED", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The source rejected the login.",
		"Correct the user, the password or the account's host. An account with `REQUIRE SSL` also needs [TLS](../guide/mysql.md#encryption). Attempts [slow down](../guide/failures.md#refused-logins) meanwhile.")
	SourceConnectionLimit = define("SOURCE_CONNECTION_LIMIT", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The server or the account allows too few [connections](../guide/snapshots.md#speed-and-load). binlogmq keeps retrying.",
		"Raise the account's `MAX_USER_CONNECTIONS` or hourly limits, or the server's `max_user_connections` or `max_connections`.")
	SourceHostBlocked = define("SOURCE_HOST_BLOCKED", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The source blocked this host after too many failed connections.",
		"Run `FLUSH HOSTS` (from MySQL 8.0: `TRUNCATE TABLE performance_schema.host_cache`). Then end the [pause](../guide/failures.md#refused-logins) with `recover --choice retry`.")
	SourcePrivilegeMissing = define("SOURCE_PRIVILEGE_MISSING", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The account lacks a replication privilege, or SELECT on a captured table.",
		"Run the `GRANT` in the message. Grants on individual columns are not enough.")
	SourceBinlogDisabled = define("SOURCE_BINLOG_DISABLED", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The source writes no binlog.",
		"Set `log_bin` and restart the server. For a managed service, follow the message.")
	SourceBinlogFormat = define("SOURCE_BINLOG_FORMAT", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"`binlog_format` is not `ROW`.",
		"Set it to `ROW`. Existing sessions keep the old value until they reconnect.")
	SourceMetadataRequired = define("SOURCE_METADATA_REQUIRED", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"`schema: log` is set, but the binlog has no column names.",
		"Set `binlog_row_metadata=FULL`, or remove `schema: log`.")
	SourceBinlogFiltered = define("SOURCE_BINLOG_FILTERED", KindContent,
		"`binlog-do-db` or `binlog-ignore-db` keeps a captured database out of the binlog. The pipeline runs but is unhealthy.",
		"Change the option, restart the server and take a snapshot, or exclude the database in `tables`.")
	SourceReplicaNotLogging = define("SOURCE_REPLICA_NOT_LOGGING", KindContent,
		"The source is a replica that does not log replicated changes. The pipeline runs but is unhealthy.",
		"Set `log_replica_updates=ON` (older servers and MariaDB: `log_slave_updates`) and restart the server, or read from its primary. Then take a snapshot.")
	SourceServerIDConflict = define("SOURCE_SERVER_ID_CONFLICT", KindConflict,
		"The source or another replica uses the same server ID. If it is a replica, the pipeline is unhealthy, and resumes when that replica has gone.",
		"If a process runs from a copy of the state, stop one of the two. If a dead one has left its connection, run the `KILL` in the message. Only an unrelated replica needs [another ID](../guide/mysql.md#replica-id).")
	SourceDumpFailed = define("SOURCE_DUMP_FAILED", OnlyDelays|ConcernsNode,
		"The source cannot send its binlog.",
		"See the source's error log; its `server_id` must not be 0, and MariaDB's `binlog_storage_engine` must not be set. A complaint about `max_allowed_packet` usually means that the offset is inside an event.")
	SourceBinlogCorrupt = define("SOURCE_BINLOG_CORRUPT", RarelyReadable,
		"An event was corrupt on three consecutive reads.",
		"Read from another replica. Otherwise skip the transaction with `binlogmq recover`, or [move past it](../guide/failures.md#moving-past-a-transaction).")
	SourceEventTooLarge = define("SOURCE_EVENT_TOO_LARGE", NeedsEdit|OnlyDelays,
		"A binlog event exceeds `source.max_event`.",
		"Raise the limit, allow eight times that much memory, and run `binlogmq reload`.")
	SourceReplicationStopped = define("SOURCE_REPLICATION_STOPPED", KindExternal|OnlyDelays|ConcernsNode,
		"The source is a replica that does not replicate, a Galera node outside its cluster, or a group member that is not ONLINE with a quorum. The pipeline runs but is unhealthy, until changes arrive again.",
		"Restart replication, let the server rejoin, or list the other servers in `source.address`. If the replica was promoted, make it writable and remove its replication settings.")
	SourceReplicationFiltered = define("SOURCE_REPLICATION_FILTERED", KindExternal|OnlyDelays|ConcernsNode,
		"The source is a replica whose `replicate-*` filters exclude captured tables. The pipeline runs but is unhealthy.",
		"If the tables are written on the replica itself, list them in `source.local_tables`. Otherwise remove the filter, restore the tables on the replica and take a snapshot. Or exclude them in `tables`, or read from the primary.")
	SourceAwaitingPrimary = define("SOURCE_AWAITING_PRIMARY", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The semi-synchronous primary is lost, so binlogmq [waits for a writable server](../guide/failover.md#after-a-semi-synchronous-primary).",
		"Promote a replica, and list it in `source.address`. To read a replica, which may have uncommitted transactions, run `binlogmq recover --choice continue`.")
	SourceCommitPending = define("SOURCE_COMMIT_PENDING", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The source has logged transactions that it has not [committed](../guide/failover.md#waiting-for-commits), and cannot say where its binlog ends until it has. binlogmq keeps retrying.",
		"Bring back a semi-synchronous replica, or promote one that is listed in `source.address`. On a replica without GTIDs, wait for the transaction that it is applying.")
	SourceCommitsHidden = define("SOURCE_COMMITS_HIDDEN", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"`source.wait_for_commit` is `always`, but the source [cannot show](../guide/failover.md#waiting-for-commits) which transactions have committed.",
		"Enable GTIDs, or set `binlog_order_commits=ON` on MySQL 5.7 or later. Otherwise set `wait_for_commit: auto`.")
	SourceDiverged = defineStandard("SOURCE_DIVERGED", KindOtherBinlog,
		"Another listed server gets transactions that do not reach the one that is read, and lacks some that were published. The pipeline runs but is unhealthy.",
		"Repair replication, or remove the wrong server from `source.address`. To continue on the other server, run `binlogmq recover --choice snapshot`.")
	SourceUnloggedTransactions = define("SOURCE_UNLOGGED_TRANSACTIONS", KindPurge,
		"`gtid_purged` has gained transactions that were never in the binlog, usually from a loaded dump. Rows and table definitions may have changed.",
		"Run `binlogmq recover --choice snapshot`. If no captured table changed, `--choice earliest` skips nothing else.")
	SourceBinlogPurged = define("SOURCE_BINLOG_PURGED", KindPurge,
		"The source purged changes before binlogmq read them.",
		"Increase binlog retention, and [answer the lost position](../guide/failures.md#the-binlog-was-purged).")
	SourcePositionLost = define("SOURCE_POSITION_LOST", KindOtherBinlog,
		"The binlog does not contain the saved position: it was reset or restored from a backup, lost transactions, or belongs to another server.",
		"Follow the [runbook](../guide/failures.md#restored-or-replaced-source).")
	SourceInvalidPosition = define("SOURCE_INVALID_POSITION", KindOtherBinlog,
		"The requested position is not a transaction end in this server's binlog.",
		"Correct `start` or `--at`. Use an offset from `SHOW BINLOG EVENTS`, or a GTID set between `gtid_purged` and `gtid_executed`.")
	SourceGTIDModeChanged = define("SOURCE_GTID_MODE_CHANGED", OnlyDelays,
		"The source cannot send unread transactions in its current `gtid_mode`: those without GTIDs while it is `ON`, or those with GTIDs while it is `OFF`.",
		"Set the [permissive mode](../guide/failover.md#changing-gtid_mode) in the message, and retry. Keep it until all sinks have caught up. Nothing is lost or repeated.")
	SourceGTIDOutOfOrder = define("SOURCE_GTID_OUT_OF_ORDER", NeverReadable,
		"MariaDB reused or lowered a GTID sequence number.",
		"Enable `gtid_strict_mode`. Then [move past the transaction](../guide/failures.md#moving-past-a-transaction).")
	SourceTransactionChanged = define("SOURCE_TRANSACTION_CHANGED", KindOtherBinlog,
		"After a reconnect, a partly published transaction is missing or different.",
		"Run `binlogmq recover --choice snapshot`.")
)

// Errors of snapshots.
var (
	SnapshotTableUnreadable = define("SNAPSHOT_TABLE_UNREADABLE", OnlyDelays,
		"A snapshot cannot read a table. Streaming continues.",
		"Fix the cause in the message, or cancel the snapshot with the printed command and request one without that table.")
	SnapshotRowTooLarge = define("SNAPSHOT_ROW_TOO_LARGE", OnlyDelays,
		"A row exceeds `source.max_event`, or the text of a JSON value or a virtual column exceeds the source's `max_allowed_packet`.",
		"Raise the limit that the error names, or exclude the table from the snapshot. The rows are read again every minute.")
	SnapshotRequestRejected = define("SNAPSHOT_REQUEST_REJECTED", OnlyDelays,
		"A snapshot request has an invalid table pattern or names a table that does not exist, or the source rejected its condition.",
		"Correct the request and start it again. If it was queued, first cancel it with the printed command.")
	SnapshotConditionNotAllowed = define("SNAPSHOT_CONDITION_NOT_ALLOWED", OnlyDelays,
		"A condition sent to the admin API uses SQL that is [not permitted](../guide/snapshots.md#conditions).",
		"Simplify it, or put it in `snapshot.where` in the config file. [`admin.allow_sql_conditions`](configuration.md#top-level) lifts the restriction, at a risk.")
	SnapshotQueueFull = define("SNAPSHOT_QUEUE_FULL", OnlyDelays,
		"The pipeline already has 16 queued snapshots.",
		"Wait for them to finish, or cancel one by the ID that `binlogmq snapshot status` shows.")
	SnapshotNoTables = define("SNAPSHOT_NO_TABLES", OnlyDelays,
		"An automatic snapshot matches no visible table. It is retried every minute. A first start on an empty database is no error.",
		"Correct `tables` and `snapshot.tables`, or run the `GRANT` in the message. If there is nothing to read, cancel the snapshot with the printed command.")
	SnapshotStalled = define("SNAPSHOT_STALLED", OnlyDelays,
		"`snapshot.max_pending` is reached and a subscription has acknowledged no chunk for a minute.",
		"Fix that sink or client, or let the snapshot continue without it: pause the sink, or disconnect the client.")
	SnapshotCommitPending = defineStandard("SNAPSHOT_COMMIT_PENDING", OnlyDelays,
		"The source has not confirmed for a minute that logged transactions are visible to SELECT. The snapshot keeps retrying.",
		"Check semi-synchronous replicas and stalled sinks; without GTIDs, set `binlog_order_commits=ON`.")
	SnapshotPositionLost = define("SNAPSHOT_POSITION_LOST", KindOtherBinlog,
		"Saved snapshot chunks no longer fit the stream: the source lost transactions, or only part of the state was restored.",
		"Restore the whole state from one backup. Otherwise run `binlogmq recover --choice snapshot`.")
	SnapshotStateCorrupt = define("SNAPSHOT_STATE_CORRUPT", KindSnapshotState,
		"Saved snapshot state cannot be read.",
		"Restore it from a backup. Otherwise run `binlogmq recover --choice discard`, and request the snapshot again.")
)
