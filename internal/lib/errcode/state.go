package errcode

// Codes of the state stores.
var (
	StateUnreachable = define("STATE_UNREACHABLE", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"ZooKeeper or the state database does not answer.",
		"Check `meta`. ZooKeeper needs a majority of its servers, and MySQL a writable one.")
	StateCorrupt = define("STATE_CORRUPT", KindOtherState,
		"A saved position or document cannot be read.", "")
	StateTooLarge = define("STATE_TOO_LARGE", KindExternal|NeedsEdit|OnlyDelays,
		"A record exceeds the limit of the store (about 1 MiB, compressed, in ZooKeeper).",
		"Split the sink, pipeline or snapshot, or use another store.")
	StateAccess = define("STATE_ACCESS", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The state store lacks permissions or disk space.",
		"Run as the owner of `meta.file`, or check the login in `meta`.")
	StateInUse = define("STATE_IN_USE", KindExternal|OnlyDelays|ConcernsNode,
		"Another process has locked the state directory or owns the pipeline.",
		"Stop it, or use `recover` or `sink rewind`, which work while it runs.")
	StateLeaseLost = define("STATE_LEASE_LOST", KindConflict|ConcernsNode,
		"This process no longer owns the pipeline, and stands by.",
		"If this recurs, check the state store, or raise its `lease_timeout` or `session_timeout`.")
	StateCanalCursor = define("STATE_CANAL_CURSOR", KindContent,
		"Canal left a saved position for this client in ZooKeeper, and binlogmq has none.",
		"Run `binlogmq cursor import-canal`, or delete the named node to start as a new client.")
	StatePredecessor = define("STATE_PREDECESSOR", KindNoCursor,
		"The pipeline or `deployment` seems to be [renamed](../guide/failures.md#renamed-pipelines).", "")
	StateRolledBack = defineStandard("STATE_ROLLED_BACK", KindEpoch,
		"The state database has lost committed writes, after a lossy failover or a restore.",
		"Point `meta.mysql` at the newest state.")
	StateInconsistent = defineStandard("STATE_INCONSISTENT", KindEpoch,
		"A saved position is older than the snapshot state, usually because it was restored alone.",
		"Restore the whole state from the same backup.")
)
