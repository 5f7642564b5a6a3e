package errcode

// Codes of the engine.
var (
	EngineFailed = define("ENGINE_FAILED", KindExternal|OnlyDelays|ConcernsNode,
		"A pipeline could not start or continue, for a reason without a code of its own.",
		"Fix the cause that the message names, run `binlogmq check`, then `binlogmq recover --choice retry`.")
	EngineIncomplete = define("ENGINE_INCOMPLETE", OnlyDelays,
		"`run --once` [did not finish](commands.md#run---once).",
		"Fix the cause that the message names. The next run resumes where this one ended.")
	EngineReaderStuck = define("ENGINE_READER_STUCK", OnlyDelays,
		"A binlog reader has made no progress for a minute, without a known cause.",
		"Follow the [runbook](../guide/failures.md#stuck-reader-or-sink).")
	EngineListen = define("ENGINE_LISTEN", OnlyDelays,
		"The address in `admin.listen` or `canal.listen` is in use or does not belong to this host.",
		"Choose another address, or stop the process that uses it.")
	EngineCaptureChanged = define("ENGINE_CAPTURE_CHANGED", KindEpoch|NeedsEdit,
		"`tables`, `system_versioned` or the version changed while a sink was inside a transaction or had yet to reconcile, or sinks last ran with different values.",
		"Run the previous settings until a graceful shutdown, then change them. To get past a failing table, exclude it in the sink's own `tables`.")
	EngineDefaultChanged = define("ENGINE_DEFAULT_CHANGED", NeedsEdit|OnlyDelays,
		"The file omits `unique_keys`, `key_offsets`, `tombstones`, `avro.types` or `system_versioned`, and an upgrade or an edit has changed its default. "+
			"That would change a published table's keys, values or deletes.",
		"Add one of the two lines in the message, and run `binlogmq reload`. The first keeps the messages as they are. The second changes them, and new keys do not replace the earlier ones in a compacted topic.")
	EngineFailoverAmbiguous = defineStandard("ENGINE_FAILOVER_AMBIGUOUS", KindEpoch,
		"The source server changed, and binlogmq cannot determine which changes after the saved position are already published.",
		"Run against the previous server until a graceful shutdown. Otherwise [reset the sink](../guide/failures.md#reset-a-sink) with `binlogmq recover`.")
	EngineReplayImpossible = define("ENGINE_REPLAY_IMPOSSIBLE", KindEpoch,
		"The output settings changed after an unclean shutdown, and the unacknowledged messages cannot be reproduced.",
		"Run the previous version and configuration until a graceful shutdown. Otherwise [reset the sink](../guide/failures.md#reset-a-sink) with `binlogmq recover`.")
	EngineReplayIncomplete = defineStandard("ENGINE_REPLAY_INCOMPLETE", KindEpoch,
		"The replay with the previous output settings ended before the broker confirmed everything.",
		"Check the broker. Then run `binlogmq recover --choice retry`. The replay resumes.")
	EngineTopicShared = define("ENGINE_TOPIC_SHARED", OnlyDelays,
		"Two Pulsar sinks have the same topic template, but a topic allows one exclusive producer.",
		"Add `{destination}` or a distinct literal to one of the templates.")
)
