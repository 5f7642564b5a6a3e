package errcode

// Errors of the bridge, which apply to every kind of sink.
var (
	SinkFailed = define("SINK_FAILED", OnlyDelays,
		"The sink met an error that a retry cannot fix.", "")
	SinkStuck = define("SINK_STUCK", OnlyDelays,
		"A sink has been [stuck](../guide/failures.md#stuck-reader-or-sink) for a minute.", "")
	SinkStateLost = define("SINK_STATE_LOST", KindNoCursor,
		"This sink has run before, but has no saved position.",
		"A separate pipeline needs another `deployment` or sink name, and its own topics or file.")
	SinkNameTaken = define("SINK_NAME_TAKEN", KindNoCursor|NeedsEdit,
		"A new sink has [the same names as another pipeline](../guide/failures.md#pipelines-with-the-same-names) at its broker.",
		"Add the `name` in the message.")
	SinkTopicInUse = define("SINK_TOPIC_IN_USE", KindExternal|NeedsEdit|OnlyDelays,
		"A new sink would publish its snapshot to a topic that has [another tool's messages](../guide/failures.md#used-topics).", "")
	SinkIdentityConflict = define("SINK_IDENTITY_CONFLICT", KindConflict,
		"Another process with separate state uses the same names.",
		"To run both, let them share their state.")
	SinkStateUnreadable = defineStandard("SINK_STATE_UNREADABLE", KindEpoch,
		"The sink's saved state is corrupt, or a newer version wrote it.",
		"Run the version that wrote it, or restore the state from a backup.")
	SinkReplayRequired = define("SINK_REPLAY_REQUIRED", KindEpoch,
		"The output settings, the `deployment` or the source server changed while messages were unconfirmed.", "")
	SinkPartitionsReduced = define("SINK_PARTITIONS_REDUCED", KindEpoch,
		"A topic has fewer partitions than before, so it was deleted and created again.",
		"After a reset, a snapshot restores it.")
	SinkReconcileImpossible = define("SINK_RECONCILE_IMPOSSIBLE", KindEpoch,
		"The sink lacks [what `reconcile` needs](../guide/failures.md#reset-a-sink).",
		"Choose `reset`.")
	SinkReconcileLimit = define("SINK_RECONCILE_LIMIT", KindEpoch,
		"The index of already published transactions exceeds 64 MiB.",
		"Choose `reset`, or reconcile fewer messages with `--since`.")
	SinkTopicInvalid = define("SINK_TOPIC_INVALID", NeedsEdit|OnlyDelays,
		"A table's topic name is too long, or collides with that of another table or of the dead letters.",
		"Change `topic` or `dead_letter_topic`.")
	SinkKeyColumnMissing = define("SINK_KEY_COLUMN_MISSING", NeedsEdit|OnlyDelays,
		"`key_columns` names a column that the table lacks.",
		"If it has yet to be [renamed](../guide/rules.md#renamed-columns), retry afterwards.")
	SinkFullImageRequired = define("SINK_FULL_IMAGE_REQUIRED", KindExternal|OnlyDelays|Temporary,
		"A `flat`, unwrapped or mirrored sink needs whole rows.",
		"Set `binlog_row_image=FULL`, and reconnect the clients that write. Or [allow partial rows](formats.md#partial-rows).")
	SinkRowImageIncomplete = define("SINK_ROW_IMAGE_INCOMPLETE", NeedsEdit|OnlyDelays,
		"A row was logged, or saved by a snapshot under earlier rules, without a column that its message or key needs.",
		"Set `binlog_row_image=FULL` for future rows. Exclude a generated column that MariaDB 11.8 leaves out.")
	SinkEncodeFailed = define("SINK_ENCODE_FAILED", NeedsEdit|OnlyDelays,
		"A row or statement cannot be decoded, or [does not fit the codec](formats.md#values-that-do-not-fit).",
		"Report the former as a bug.")
	SinkMessageTooLarge = define("SINK_MESSAGE_TOO_LARGE", NeedsEdit|OnlyDelays,
		"A message exceeds `max_message_bytes` or the topic's limit.",
		"[Raise the limit, or set `oversize`](../guide/failures.md#oversized-row). If the message includes the row's SQL statement, lower `row_query_max_length`.")
	SinkLimitUnknown = define("SINK_LIMIT_UNKNOWN", OnlyDelays,
		"The `oversize` policy needs the topic's size limit, which cannot be read.",
		"Grant DESCRIBE_CONFIGS on the Kafka topic, or set `max_message_bytes`.")
)

// Errors of the embedded server.
var (
	StateCursorDiverged = defineStandard("STATE_CURSOR_DIVERGED", KindOtherBinlog,
		"A saved position does not match the source's binlog. The source lost transactions, was restored, or is a different server.",
		"Read from the server that has the published transactions.")
	EngineStreamInvalid = defineStandard("ENGINE_STREAM_INVALID", KindContent,
		"The change stream violates an internal ordering rule. Nothing after it was published.",
		"Report this as a bug. Then restart binlogmq.")
)
