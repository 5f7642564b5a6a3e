package errcode

// Errors of the bridge, which apply to every kind of sink.
var (
	SinkFailed = define("SINK_FAILED", OnlyDelays,
		"The sink met an error that a retry cannot fix.",
		"Correct the cause that the message names, then run `binlogmq recover --choice retry`.")
	SinkStuck = define("SINK_STUCK", OnlyDelays,
		"A sink with unacknowledged changes has made no progress for a minute, without a known cause.",
		"Follow the [runbook](../guide/failures.md#stuck-reader-or-sink).")
	SinkStateLost = define("SINK_STATE_LOST", KindNoCursor,
		"The broker has this sink's identity marker, or its file is not empty, but the state store has no saved position for it.",
		"[Restore the state, or recover](../guide/failures.md#lost-state). A separate pipeline needs another `deployment` or sink name, and its own topics or file.")
	SinkNameTaken = define("SINK_NAME_TAKEN", KindNoCursor|NeedsEdit,
		"A new sink has the same deployment, pipeline and sink name as [another pipeline](../guide/failures.md#pipelines-with-the-same-names) at its broker. Usually both files leave the names to their defaults.",
		"Add the `name` in the message, or give one pipeline another `deployment`.")
	SinkTopicInUse = define("SINK_TOPIC_IN_USE", KindExternal|NeedsEdit|OnlyDelays,
		"A new sink would publish its snapshot to a topic that has [another tool's messages](../guide/failures.md#used-topics). If that tool still runs, consumers would get each change twice.",
		"Rehearse the switch, stop the other tool, and [start at its position](../guide/migrating.md). Or choose other topics. To take the snapshot anyway, add `allow_used_topics: true` to the sink.")
	SinkIdentityConflict = define("SINK_IDENTITY_CONFLICT", KindConflict,
		"Another process with separate state uses the same deployment, pipeline and sink name.",
		"Stop the other process, or let both share their state in MySQL or ZooKeeper. Then [reset the sink](../guide/failures.md#reset-a-sink) with `binlogmq recover`.")
	SinkStateUnreadable = defineStandard("SINK_STATE_UNREADABLE", KindEpoch,
		"The sink's saved state is corrupt, or a newer version wrote it.",
		"Run the version that wrote it, or restore the state from a backup.")
	SinkReplayRequired = define("SINK_REPLAY_REQUIRED", KindEpoch,
		"The output settings, the `deployment` or the source server changed while messages after the saved position may already be published, and they cannot be replayed with the previous settings.",
		"Run the previous configuration and version until the sink shuts down gracefully. Otherwise [reset the sink](../guide/failures.md#reset-a-sink) with `binlogmq recover`.")
	SinkPartitionsReduced = define("SINK_PARTITIONS_REDUCED", KindEpoch,
		"A topic has fewer partitions than before, so it was deleted and created again.",
		"[Reset the sink](../guide/failures.md#reset-a-sink) with `binlogmq recover`. A snapshot restores the topic.")
	SinkReconcileImpossible = define("SINK_RECONCILE_IMPOSSIBLE", KindEpoch,
		"Reconciliation needs GTIDs or the commit times of MySQL 8.0, readable topics, and headers that identify the change of every message.",
		"Run `binlogmq recover --choice reset`, which may publish duplicates.")
	SinkReconcileLimit = define("SINK_RECONCILE_LIMIT", KindEpoch,
		"The index of already published transactions exceeds 64 MiB.",
		"Run `binlogmq recover --choice reset`, which may publish duplicates. To reconcile with fewer messages instead, [reset the sink](../guide/failures.md#reset-a-sink) with `--since`.")
	SinkTopicInvalid = define("SINK_TOPIC_INVALID", NeedsEdit|OnlyDelays,
		"A table's topic name is too long, or collides with that of another table or of the dead letters.",
		"Change `topic` or `dead_letter_topic`, or exclude the table from the sink.")
	SinkKeyColumnMissing = define("SINK_KEY_COLUMN_MISSING", NeedsEdit|OnlyDelays,
		"`key_columns` names a column that the table does not have, even under an [earlier or later name](../guide/rules.md#renamed-columns).",
		"Correct `key_columns`. If the column has yet to be renamed, run `recover --choice retry` after the rename.")
	SinkFullImageRequired = define("SINK_FULL_IMAGE_REQUIRED", KindExternal|OnlyDelays|Temporary,
		"The source's `binlog_row_image` leaves columns out, but a `flat`, unwrapped or mirrored sink needs whole rows.",
		"Set `binlog_row_image=FULL`, and reconnect the clients that write. If consumers merge [partial rows](formats.md#partial-rows), set `allow_partial_rows: true` instead.")
	SinkRowImageIncomplete = define("SINK_ROW_IMAGE_INCOMPLETE", NeedsEdit|OnlyDelays,
		"A row was logged, or saved by a snapshot under earlier rules, without a column that its message or key needs.",
		"Set `binlog_row_image=FULL` on the source. For rows already logged, change the sink setting that the message names, and run `binlogmq reload`. "+
			"Exclude a generated column that MariaDB 11.8 leaves out of updates and deletes.")
	SinkEncodeFailed = define("SINK_ENCODE_FAILED", NeedsEdit|OnlyDelays,
		"A row or statement cannot be decoded, or the codec cannot represent it.",
		"Change the setting that the message names, as for a [number or key that does not fit](formats.md#values-that-do-not-fit). Otherwise choose another codec or exclude the table from the sink. Report a row that cannot be decoded as a bug.")
	SinkMessageTooLarge = define("SINK_MESSAGE_TOO_LARGE", NeedsEdit|OnlyDelays,
		"A message exceeds `max_message_bytes` or the topic's limit.",
		"Raise the limit, set `oversize` to `stub`, `split` or `dead_letter`, or exclude the table. Or drop the transaction with `binlogmq recover --choice skip`. "+
			"If the message includes the row's SQL statement, lower `row_query_max_length`.")
	SinkLimitUnknown = define("SINK_LIMIT_UNKNOWN", OnlyDelays,
		"The `oversize` policy needs the topic's size limit, which cannot be read.",
		"Grant DESCRIBE_CONFIGS on the Kafka topic, or set `max_message_bytes`.")
)

// Errors of the embedded server.
var (
	StateCursorDiverged = defineStandard("STATE_CURSOR_DIVERGED", KindOtherBinlog,
		"A saved position does not match the source's binlog. The source lost transactions, was restored, or is a different server.",
		"Read from the server that has the published transactions. Otherwise run `binlogmq recover --choice snapshot`.")
	EngineStreamInvalid = defineStandard("ENGINE_STREAM_INVALID", KindContent,
		"The change stream violates an internal ordering rule. Nothing after it was published.",
		"Report this as a bug. Then restart binlogmq.")
)
