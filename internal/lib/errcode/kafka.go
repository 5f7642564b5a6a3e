package errcode

// Codes of the Kafka sink.
var (
	KafkaUnreachable = define("KAFKA_UNREACHABLE", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"A broker does not respond.",
		"Check `kafka.brokers` and the advertised listeners. Under a quota, keep `kafka.request_timeout` above the longest throttle delay (11 s by default).")
	KafkaTLS = define("KAFKA_TLS", OnlyDelays|ConcernsNode,
		"The TLS handshake failed, or only one side uses TLS.",
		"Match `kafka.tls` to the listener.")
	KafkaAuthentication = defineStandard("KAFKA_AUTHENTICATION", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The broker rejected the SASL login, or expects one.",
		"Check the mechanism, user and password or token in `kafka.sasl`, and that the listener uses SASL.")
	KafkaAccessDenied = define("KAFKA_ACCESS_DENIED", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The sink's user lacks an [ACL](../guide/kafka.md#logins-and-acls) or IAM action.", "")
	KafkaUnsupportedBroker = define("KAFKA_UNSUPPORTED_BROKER", KindExternal|OnlyDelays|ConcernsNode,
		"The broker lacks a required API version.",
		"Use Apache Kafka 2.5 or newer, and a broker's port, not a controller's. If only Fetch version 11 is missing, `delivery: at_least_once` works.")
	KafkaOptionsInvalid = define("KAFKA_OPTIONS_INVALID", KindExternal|NeedsEdit|OnlyDelays|ConcernsNode,
		"A setting of the Kafka sink is invalid.", "")
	KafkaTopicMissing = define("KAFKA_TOPIC_MISSING", OnlyDelays,
		"A topic does not exist.",
		"Create it, or set `kafka.topics.create: true`.")
	KafkaTopicDeleted = define("KAFKA_TOPIC_DELETED", KindContent,
		"A topic in use [was deleted](../guide/failures.md#deleted-topic).",
		"Set `kafka.topics.recreate: true`, and take a snapshot.")
	KafkaTopicName = define("KAFKA_TOPIC_NAME", NeedsEdit|OnlyDelays,
		"A topic name is invalid, or differs from another only in `.` and `_`.",
		"Add the printed [route](../guide/rules.md#choose-topics-and-partitions).")
	KafkaTopicCreate = define("KAFKA_TOPIC_CREATE", OnlyDelays,
		"The cluster refused to create a topic. MSK Serverless allows 120 compacted partitions.",
		"Adjust `kafka.topics`, or create it yourself.")
	KafkaCompactedTopic = define("KAFKA_COMPACTED_TOPIC", OnlyDelays,
		"A compacted topic receives [messages that compaction would lose](../guide/kafka.md#topics).",
		"Give the table a primary key, use another topic, or set `cleanup.policy=delete`. If the key is missing only during a migration, keep compaction and repair afterwards.")
	KafkaMessageTooLarge = define("KAFKA_MESSAGE_TOO_LARGE", OnlyDelays,
		"A message exceeds the topic's `max.message.bytes`.",
		"See [SINK_MESSAGE_TOO_LARGE](#sink_message_too_large), and raise the consumers' fetch limits too.")
	KafkaProduceRejected = defineStandard("KAFKA_PRODUCE_REJECTED", OnlyDelays,
		"The broker rejected a batch. binlogmq keeps retrying.",
		"If this persists, check the broker's log.")
	KafkaReplicasUnavailable = define("KAFKA_REPLICAS_UNAVAILABLE", OnlyDelays,
		"A partition lacks a leader or in-sync replicas, or a new topic waits for brokers.",
		"Start the missing brokers and controllers.")
	KafkaPartitionsChanged = define("KAFKA_PARTITIONS_CHANGED", KindEpoch,
		"A topic's partition count changed, which moves keys between partitions.",
		"If it grew, let consumers catch up and restart binlogmq. If it shrank, restore the count.")
	KafkaClusterChanged = define("KAFKA_CLUSTER_CHANGED", KindConflict,
		"The cluster ID changed while the sink was running.",
		"Correct `kafka.brokers`. If the cluster was recreated or replaced on purpose, run `binlogmq recover --choice retry`.")
	KafkaFenced = define("KAFKA_FENCED", KindConflict,
		"Another process with the same names has taken over, or the saved position is outdated.", "")
	KafkaSequenceRejected = define("KAFKA_SEQUENCE_REJECTED", KindEpoch,
		"The broker has rejected the next producer sequence for a minute.",
		"Check for an unclean leader election or restored state, and grant READ. Redpanda needs 24.2.")
	KafkaMessagesLost = define("KAFKA_MESSAGES_LOST", KindEpoch,
		"The cluster has [lost confirmed messages](../guide/kafka.md#lost-messages). The sink records drift and continues.",
		"Without a mirror, run the command that `binlogmq status` prints.")
	KafkaRecoveryAmbiguous = define("KAFKA_RECOVERY_AMBIGUOUS", KindEpoch,
		"The sink cannot read which messages reached a shared partition [before a crash](../guide/kafka.md#after-a-crash).",
		"Grant READ, and retry.")
	KafkaReplayMismatch = define("KAFKA_REPLAY_MISMATCH", KindEpoch,
		"A replayed message differs from the one stored under its sequence.", "")
	KafkaNotDrained = define("KAFKA_NOT_DRAINED", KindEpoch,
		"The configuration or the source server changed while messages after the saved position were already stored.", "")
	KafkaStateInvalid = define("KAFKA_STATE_INVALID", KindEpoch,
		"See [SINK_STATE_UNREADABLE](#sink_state_unreadable).", "")
	KafkaCursorTopicInvalid = define("KAFKA_CURSOR_TOPIC_INVALID", KindExternal|OnlyDelays|ConcernsNode,
		"The cursor topic of `delivery: transactional` is unusable.",
		"It needs one partition, `cleanup.policy=compact` and no other producers. A record from a newer binlogmq needs that version.")
	KafkaCommitLost = define("KAFKA_COMMIT_LOST", KindEpoch,
		"The cursor topic was deleted, or the cluster lost a confirmed commit.",
		"After a reset, a [rewind](../guide/operating.md#replay-the-last-hour) or a snapshot publishes the lost rows again.")
	KafkaTransactionHanging = define("KAFKA_TRANSACTION_HANGING", KindExternal|OnlyDelays|ConcernsNode,
		"An open transaction blocks `read_committed` consumers. Kafka 4.3 and 4.4 can lose a commit marker.",
		"Use `kafka-transactions.sh find-hanging`, then `abort`. Aborting drops confirmed rows, so [rewind](../guide/operating.md#replay-the-last-hour) the sink afterwards. You can [prevent this](configuration.md#kafka).")
)
