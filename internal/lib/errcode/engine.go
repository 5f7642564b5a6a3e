package errcode

// Codes of the engine.
var (
	EngineFailed = define("ENGINE_FAILED", KindExternal|OnlyDelays|ConcernsNode,
		"A pipeline failed for another reason.",
		"Run `binlogmq check`.")
	EngineIncomplete = define("ENGINE_INCOMPLETE", OnlyDelays,
		"`run --once` did not finish; its `--help` lists the reasons. The next run resumes.", "")
	EngineReaderStuck = define("ENGINE_READER_STUCK", OnlyDelays,
		"A binlog reader has been [stuck](../guide/failures.md#stuck-reader-or-sink) for a minute.", "")
	EngineListen = define("ENGINE_LISTEN", OnlyDelays,
		"The address in `admin.listen` or `canal.listen` is in use or does not belong to this host.", "")
	EngineCaptureChanged = define("ENGINE_CAPTURE_CHANGED", KindEpoch|NeedsEdit,
		"`tables`, `system_versioned` or the version changed while a sink was inside a transaction, had yet to reconcile, or ran with other values.",
		"To get past a failing table, exclude it in the sink's own `tables`.")
	EngineDefaultChanged = define("ENGINE_DEFAULT_CHANGED", NeedsEdit|OnlyDelays,
		"An omitted key has a new default, which would change a published table's keys, values or deletes.",
		"The first line in the message keeps them. With the second, new keys do not replace the earlier ones in a compacted topic.")
	EngineFailoverAmbiguous = defineStandard("ENGINE_FAILOVER_AMBIGUOUS", KindEpoch,
		"The source server changed, and binlogmq cannot determine which changes after the saved position are already published.",
		"Run against the previous server until a graceful shutdown.")
	EngineReplayImpossible = define("ENGINE_REPLAY_IMPOSSIBLE", KindEpoch,
		"The output settings changed after an unclean shutdown, and the unacknowledged messages cannot be reproduced.", "")
	EngineReplayIncomplete = defineStandard("ENGINE_REPLAY_INCOMPLETE", KindEpoch,
		"The replay with the previous output settings ended before the broker confirmed everything.",
		"Check the broker. Then run `binlogmq recover --choice retry`.")
	EngineTopicShared = define("ENGINE_TOPIC_SHARED", OnlyDelays,
		"Two Pulsar sinks have the same topic template.",
		"Give each its own.")
)
