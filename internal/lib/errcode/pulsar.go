package errcode

// Codes of the Pulsar sink.
var (
	PulsarOptions = define("PULSAR_INVALID_OPTIONS", KindExternal|NeedsEdit|OnlyDelays|ConcernsNode,
		"A setting of the Pulsar sink is invalid.", "")
	PulsarUnreachable = define("PULSAR_UNREACHABLE", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The broker does not respond.",
		"Check `pulsar.url`.")
	PulsarTLS = define("PULSAR_TLS_FAILED", OnlyDelays|ConcernsNode,
		"The TLS handshake failed.",
		"Check `pulsar.tls`, and the port in `pulsar.url`.")
	PulsarAccessDenied = define("PULSAR_ACCESS_DENIED", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The broker rejected the credentials, or the role lacks a [permission](../guide/pulsar.md#permissions).", "")
	PulsarHoldDenied = define("PULSAR_HOLD_DENIED", KindExternal|NeedsEdit|OnlyDelays|ConcernsNode|Temporary,
		"The broker refuses the subscription [`binlogmq-hold`](../guide/pulsar.md#retention).",
		"Grant `consume`, and allow or create that durable Failover subscription.")
	PulsarSetupNeeded = define("PULSAR_SETUP_NEEDED", OnlyDelays,
		"The sink's role may not prepare its namespace or topics.",
		"Give an administrator the commands that `binlogmq check` prints.")
	PulsarRequestFailed = defineStandard("PULSAR_REQUEST_FAILED", OnlyDelays|ConcernsNode,
		"The broker failed a request. The sink retries.",
		"Check the broker's log if this repeats.")
	PulsarAdminFailed = define("PULSAR_ADMIN_FAILED", OnlyDelays|ConcernsNode,
		"A request to `pulsar.admin_url` failed.",
		"Brokers redirect requests to each other, so all must be reachable. With a token, they must not redirect from HTTPS to HTTP.")
	PulsarTopicName = define("PULSAR_INVALID_TOPIC", NeedsEdit|OnlyDelays,
		"A topic name is invalid.",
		"Use `persistent://TENANT/NAMESPACE/TOPIC`, without spaces or `-partition-`.")
	PulsarTopicMissing = define("PULSAR_TOPIC_MISSING", OnlyDelays,
		"A topic, partition or namespace is missing and cannot be created.",
		"Run the commands that `binlogmq check` prints.")
	PulsarTopicTerminated = define("PULSAR_TOPIC_TERMINATED", OnlyDelays,
		"The topic is terminated.",
		"Use another, or delete it.")
	PulsarFenced = define("PULSAR_PRODUCER_FENCED", KindConflict,
		"Another producer or a [replicator](../guide/pulsar.md#geo-replication) holds the topic. The sink retries.",
		"A stale connection expires within a minute.")
	PulsarBacklogQuota = define("PULSAR_BACKLOG_QUOTA", OnlyDelays,
		"The topic's [backlog quota](../guide/pulsar.md#backlog-quotas) is full, or nearly so.",
		"Let consumers catch up, raise the quota, or compact the topic. Never clear `__compaction`.")
	PulsarCompactedTopic = define("PULSAR_COMPACTED_TOPIC", OnlyDelays,
		"A compacted topic receives [messages that compaction would lose](../guide/pulsar.md#topics), or compressed batches.",
		"Set its compaction threshold to 0, use another topic, or give the table a primary key. For batches, turn off `compression` or `batching`.")
	PulsarSchemaEnforced = define("PULSAR_SCHEMA_ENFORCED", OnlyDelays,
		"The topic rejects producers without a schema.",
		"Set `pulsar.schema`, or disable schema validation.")
	PulsarDeduplicationOff = define("PULSAR_DEDUPLICATION_OFF", OnlyDelays,
		"[Deduplication](../guide/pulsar.md) is off in the namespace.",
		"Enable it, or accept duplicates with `require_deduplication: false`.")
	PulsarDeduplicationLost = define("PULSAR_DEDUPLICATION_LOST", KindContent,
		"The broker lost the producer's last sequence ID. With the consume permission, the sink resumes by itself after the topic's last message.", "")
	PulsarNoReceipt = define("PULSAR_NO_RECEIPT", OnlyDelays,
		"The broker has not confirmed a message. The sink retries.",
		"Check the broker, its bookies and its publish limits.")
	PulsarTooLarge = define("PULSAR_MESSAGE_TOO_LARGE", OnlyDelays,
		"A message exceeds the limit of the sink, the topic or the broker.",
		"See [SINK_MESSAGE_TOO_LARGE](#sink_message_too_large).")
	PulsarInvalidMessage = define("PULSAR_INVALID_MESSAGE", OnlyDelays,
		"Pulsar cannot represent a message.",
		"Use UTF-8 keys and headers, increasing sequences, and at most 1024 messages per row change.")
	PulsarReadFailed = define("PULSAR_READ_FAILED", KindEpoch,
		"The sink cannot read which messages are stored, and retries.",
		"Grant `consume`, and allow one more Exclusive subscription. After a timeout, look for an unreadable ledger or an open transaction.")
	PulsarDeliveryUnknown = define("PULSAR_DELIVERY_UNKNOWN", KindEpoch,
		"The broker has [forgotten which messages it stored](../guide/pulsar.md#after-a-crash), so continuing may duplicate some.",
		"Set a retention longer than your longest outage.")
	PulsarSequenceConflict = define("PULSAR_SEQUENCE_CONFLICT", KindConflict,
		"The broker has seen higher sequences under this producer name, and would drop new messages.", "")
	PulsarSequenceGap = define("PULSAR_SEQUENCE_GAP", NeedsEdit,
		"The broker rejected a message but stored later ones, so it now drops that message as a duplicate.",
		"Raise the topic's `maxMessageSize`, then publish to another topic or under another `deployment`.")
	PulsarStateCorrupt = define("PULSAR_STATE_CORRUPT", KindEpoch,
		"See [SINK_STATE_UNREADABLE](#sink_state_unreadable).", "")
	PulsarCheckpointFailed = defineStandard("PULSAR_CHECKPOINT_FAILED", OnlyDelays,
		"The sink cannot save its state, which it must do before it publishes to an idle partition. It retries.",
		"Check the state store.")
)
