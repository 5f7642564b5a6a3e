package errcode

// Codes of the state stores.
var (
	StateUnreachable = define("STATE_UNREACHABLE", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"ZooKeeper or the state database does not answer. A pipeline stops when its lease expires and resumes when the store returns.",
		"Check `meta.zookeeper` (`servers`, `tls`, `auth`) and that a majority of the servers is running, or check `meta.mysql` (`address`, `tls`) and that a listed server is writable.")
	StateCorrupt = define("STATE_CORRUPT", KindOtherState,
		"A saved position or document is truncated, was edited, or was written by a newer version.",
		"Restore it from a backup or run the newer version. Otherwise `binlogmq recover` offers to replace a position, and `discard` or `reload-schema` for a document.")
	StateTooLarge = define("STATE_TOO_LARGE", KindExternal|NeedsEdit|OnlyDelays,
		"A saved position, the schema history or the snapshot state exceeds the limit of the store (about 1 MiB, compressed, in ZooKeeper).",
		"Split the tables among several sinks or pipelines, snapshot fewer tables at a time, or use `meta.file` or `meta.mysql`.")
	StateAccess = define("STATE_ACCESS", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The state store cannot be opened, read or written: permissions are missing or the disk is full.",
		"For `meta.file`, run as its owner, make it writable and free disk space. For ZooKeeper, set `meta.zookeeper.auth` to the user that created the nodes. For MySQL, check the login in `meta.mysql` and run the `GRANT` in the message.")
	StateInUse = define("STATE_IN_USE", KindExternal|OnlyDelays|ConcernsNode,
		"Another process has locked the state directory or owns the pipeline.",
		"Use `recover` or `sink rewind`, which work while it runs. Other changes of saved positions need a pipeline that runs nowhere. To run several processes for one pipeline, use `meta.mysql` or `meta.zookeeper`.")
	StateLeaseLost = define("STATE_LEASE_LOST", KindConflict|ConcernsNode,
		"This process no longer owns the pipeline, so it sends and saves nothing more.",
		"No action is needed: it stands by and resumes when it gets the lease again. If this recurs, check the state store, or raise `meta.mysql.lease_timeout` or `meta.zookeeper.session_timeout`.")
	StateCanalCursor = define("STATE_CANAL_CURSOR", KindContent,
		"Canal left a saved position for this client in ZooKeeper, and binlogmq has none.",
		"Run `binlogmq cursor import-canal`, or delete the named node to start as a new client.")
	StatePredecessor = define("STATE_PREDECESSOR", KindNoCursor,
		"A pipeline without saved positions has found a [predecessor](../guide/failures.md#renamed-pipelines). Usually `deployment` or the pipeline's name has changed. A default name changes with the database in the source's URL.",
		"Add the lines in the message, which restore the names, or run `binlogmq recover --choice take-over`. For a separate pipeline, choose `start-new`.")
	StateRolledBack = defineStandard("STATE_ROLLED_BACK", KindEpoch,
		"The state database has lost committed writes, after a lossy failover or a restore.",
		"Point `meta.mysql` at the newest state. If no server has it, [reset the sink](../guide/failures.md#reset-a-sink) with `binlogmq recover`.")
	StateInconsistent = defineStandard("STATE_INCONSISTENT", KindEpoch,
		"A saved position is older than the snapshot state, usually because it was restored alone.",
		"Restore the whole state from the same backup. Otherwise [reset the sink](../guide/failures.md#reset-a-sink) with `binlogmq recover`.")
)
