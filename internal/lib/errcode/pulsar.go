package errcode

// Codes of the Pulsar sink.
var (
	PulsarOptions = define("PULSAR_INVALID_OPTIONS", KindExternal|NeedsEdit|OnlyDelays|ConcernsNode,
		"A setting of the Pulsar sink is invalid.",
		"Correct the key that the message names.")
	PulsarUnreachable = define("PULSAR_UNREACHABLE", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The broker is unreachable or does not respond. The sink retries.",
		"Check `pulsar.url`, the network and the broker.")
	PulsarTLS = define("PULSAR_TLS_FAILED", OnlyDelays|ConcernsNode,
		"The TLS handshake failed. The sink retries.",
		"Check `pulsar.tls`, the broker's certificate, and that the port in `pulsar.url` uses TLS.")
	PulsarAccessDenied = define("PULSAR_ACCESS_DENIED", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The broker rejected the credentials, or the role lacks a permission. The sink retries.",
		"Check `pulsar.token`. Run `pulsar-admin namespaces grant-permission NAMESPACE --role ROLE --actions produce,consume`.")
	PulsarHoldDenied = define("PULSAR_HOLD_DENIED", KindExternal|NeedsEdit|OnlyDelays|ConcernsNode|Temporary,
		"The broker refuses the subscription that keeps messages for later consumers, so the sink publishes nothing to that topic. The sink retries.",
		"Grant the role `consume`, and allow the durable Failover subscription `binlogmq-hold`, or create it with the commands that `check` prints. Or set `pulsar.hold: false`, if a retention or an existing subscription keeps the messages.")
	PulsarSetupNeeded = define("PULSAR_SETUP_NEEDED", OnlyDelays,
		"The sink's role may not prepare its namespace or topics.",
		"Give an administrator the commands that `binlogmq check` prints on standard error.")
	PulsarRequestFailed = defineStandard("PULSAR_REQUEST_FAILED", OnlyDelays|ConcernsNode,
		"The broker failed a request. The sink retries.",
		"Check the broker's log if this repeats.")
	PulsarAdminFailed = define("PULSAR_ADMIN_FAILED", OnlyDelays|ConcernsNode,
		"A request to the admin API failed. The sink retries.",
		"Check `pulsar.admin_url`, and list several brokers there. Brokers redirect requests to each other, so all must be reachable. With a token, they must not redirect from HTTPS to HTTP.")
	PulsarTopicName = define("PULSAR_INVALID_TOPIC", NeedsEdit|OnlyDelays,
		"A topic name is invalid.",
		"Use `persistent://TENANT/NAMESPACE/TOPIC`, without spaces or `-partition-`.")
	PulsarTopicMissing = define("PULSAR_TOPIC_MISSING", OnlyDelays,
		"A topic, partition or namespace does not exist and cannot be created. The sink retries.",
		"Run the commands that `binlogmq check` prints, or set `topics.create` and `admin_url` and use a tenant admin role.")
	PulsarTopicTerminated = define("PULSAR_TOPIC_TERMINATED", OnlyDelays,
		"The topic is terminated and accepts no messages. The sink retries.",
		"Publish to another topic, or delete this one.")
	PulsarFenced = define("PULSAR_PRODUCER_FENCED", KindConflict,
		"Another producer holds the topic. The sink needs exclusive access and retries.",
		"A stale connection expires within a minute. Otherwise, stop the other producer or publish to another topic. For another cluster's replicator, see [geo-replication](../guide/pulsar.md#geo-replication).")
	PulsarBacklogQuota = define("PULSAR_BACKLOG_QUOTA", OnlyDelays,
		"The topic's backlog quota is full, or nearly full of uncompacted messages. The sink retries.",
		"Let consumers catch up, or run `pulsar-admin namespaces set-backlog-quota`. If the backlog is that of `__compaction`, never clear it, but [compact the topic](../guide/pulsar.md#backlog-quotas).")
	PulsarCompactedTopic = define("PULSAR_COMPACTED_TOPIC", OnlyDelays,
		"A topic with a compaction threshold receives DDL statements, dead letters, split messages or rows of a table without a key, which compacted reads would miss. Or it receives compressed batches, which the broker cannot compact.",
		"Set the topic's compaction threshold to 0, use another topic, or give the table a primary key. For a table without a key, `binlogmq check` prints the commands. For batches, turn off `compression` or `batching`.")
	PulsarSchemaEnforced = define("PULSAR_SCHEMA_ENFORCED", OnlyDelays,
		"The topic has a schema and rejects producers without one. The sink retries.",
		"Set `pulsar.schema`, run `pulsar-admin namespaces set-schema-validation-enforce --disable NAMESPACE`, or delete the topic's schema.")
	PulsarDeduplicationOff = define("PULSAR_DEDUPLICATION_OFF", OnlyDelays,
		"Deduplication is off in the namespace. The sink retries.",
		"Run `pulsar-admin namespaces set-deduplication NAMESPACE --enable`, or accept duplicates with `require_deduplication: false`.")
	PulsarDeduplicationLost = define("PULSAR_DEDUPLICATION_LOST", KindContent,
		"The broker lost the producer's last sequence ID: the topic was deleted, deduplication was turned off, or the producer name expired.",
		"Usually none. The sink reads the end of the topic and resumes after its last message, which needs the consume permission.")
	PulsarNoReceipt = define("PULSAR_NO_RECEIPT", OnlyDelays,
		"The broker has not confirmed a message. The sink retries.",
		"Check the broker, its bookies and its publish limits.")
	PulsarTooLarge = define("PULSAR_MESSAGE_TOO_LARGE", OnlyDelays,
		"A message exceeds the size limit of the sink, the topic or the broker.",
		"Raise the limit that the message names, set the sink's `oversize` policy, or exclude the table.")
	PulsarInvalidMessage = define("PULSAR_INVALID_MESSAGE", OnlyDelays,
		"Pulsar cannot represent a message.",
		"Use UTF-8 keys and headers, increasing sequences, and at most 1024 messages per row change.")
	PulsarReadFailed = define("PULSAR_READ_FAILED", KindEpoch,
		"The sink cannot read a topic to find out which messages are stored, or the read is slow. The sink retries.",
		"Grant the consume permission and allow one more Exclusive subscription. After a timeout, look for an unreadable ledger or another producer's open transaction. If the data is lost, [reset the sink](../guide/failures.md#reset-a-sink).")
	PulsarDeliveryUnknown = define("PULSAR_DELIVERY_UNKNOWN", KindEpoch,
		"Messages may have been in flight, and the broker has since dropped both the topic's messages and its deduplication state.",
		"Continue with `binlogmq recover`, which may duplicate messages after the saved position. To prevent this, set a retention longer than your longest outage.")
	PulsarSequenceConflict = define("PULSAR_SEQUENCE_CONFLICT", KindConflict,
		"The broker has seen higher sequences under this producer name and would drop new messages. The state is outdated, or two installations share deployment, pipeline and sink names.",
		"Restore the most recent state, and run `binlogmq recover --choice retry`. Or restart with another `deployment`.")
	PulsarSequenceGap = define("PULSAR_SEQUENCE_GAP", NeedsEdit,
		"The broker rejected a message but stored later ones, so it now drops that message as a duplicate.",
		"Raise the topic's `maxMessageSize`, then publish to another topic or under another `deployment`.")
	PulsarStateCorrupt = define("PULSAR_STATE_CORRUPT", KindEpoch,
		"The sink state in the saved position is corrupt, or a newer version wrote it.",
		"Restore the saved position from a backup. Otherwise [reset the sink](../guide/failures.md#reset-a-sink) with `binlogmq recover`.")
	PulsarCheckpointFailed = defineStandard("PULSAR_CHECKPOINT_FAILED", OnlyDelays,
		"The sink cannot save its state, which it must do before it publishes to an idle partition. It retries.",
		"Check the state store.")
)
