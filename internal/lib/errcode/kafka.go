package errcode

// Codes of the Kafka sink.
var (
	KafkaUnreachable = define("KAFKA_UNREACHABLE", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"A broker cannot be reached or does not respond. binlogmq keeps retrying.",
		"Check `kafka.brokers`, the advertised listeners and the network. Under a `producer_byte_rate` quota, set `kafka.request_timeout` above the longest throttle delay (11 s by default).")
	KafkaTLS = define("KAFKA_TLS", OnlyDelays|ConcernsNode,
		"The TLS handshake failed, or only one side uses TLS.",
		"Match `kafka.tls` to the listener, and check the CA and the server name.")
	KafkaAuthentication = defineStandard("KAFKA_AUTHENTICATION", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The broker rejected the SASL login, or expects one.",
		"Check the mechanism, user and password or token in `kafka.sasl`, and that the listener uses SASL.")
	KafkaAccessDenied = define("KAFKA_ACCESS_DENIED", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The sink's user lacks an ACL.",
		"Run the `kafka-acls.sh` command in the message, or allow the IAM actions that it names.")
	KafkaUnsupportedBroker = define("KAFKA_UNSUPPORTED_BROKER", KindExternal|OnlyDelays|ConcernsNode,
		"The broker lacks a required API version.",
		"Use Apache Kafka 2.5 or newer, and a broker's port, not a controller's. If only Fetch version 11 is missing, `delivery: at_least_once` works.")
	KafkaOptionsInvalid = define("KAFKA_OPTIONS_INVALID", KindExternal|NeedsEdit|OnlyDelays|ConcernsNode,
		"A setting of the Kafka sink is invalid.",
		"Correct the setting that the message names.")
	KafkaTopicMissing = define("KAFKA_TOPIC_MISSING", OnlyDelays,
		"A topic does not exist, and the sink is not configured to create it.",
		"Create the topic, or set `kafka.topics.create: true`.")
	KafkaTopicDeleted = define("KAFKA_TOPIC_DELETED", KindContent,
		"A topic was deleted while messages still go to it.",
		"Set `kafka.topics.recreate: true` to continue in a new topic, or exclude its tables from the sink. A snapshot publishes the existing rows again.")
	KafkaTopicName = define("KAFKA_TOPIC_NAME", NeedsEdit|OnlyDelays,
		"A topic name is invalid, or differs from another one only in `.` and `_`, which Kafka treats as equal. The sink never renames such a topic by itself.",
		"Add the [route](../guide/rules.md#choose-topics-and-partitions) that the error prints, and reload. Or change the sink's `topic` template, or exclude one of the tables.")
	KafkaTopicCreate = define("KAFKA_TOPIC_CREATE", OnlyDelays,
		"The cluster refused to create a topic. MSK Serverless answers INVALID_REQUEST beyond 120 partitions of compacted topics per cluster.",
		"Adjust the partitions, replication factor or configs in `kafka.topics`, or create the topic yourself.")
	KafkaCompactedTopic = define("KAFKA_COMPACTED_TOPIC", OnlyDelays,
		"A compacted topic receives DDL statements, dead letters, split messages or rows of a table without a key. Kafka rejects messages without a key (error 87) and keeps only the last one of each key.",
		"If a table lacks its key only during a migration, keep compaction on and repair the topic afterwards. Otherwise give the table a primary key, use another topic, or set `cleanup.policy=delete` on the topic.")
	KafkaMessageTooLarge = define("KAFKA_MESSAGE_TOO_LARGE", OnlyDelays,
		"A message exceeds the topic's `max.message.bytes`.",
		"Raise the limit and the consumers' fetch limits, or set the sink's `oversize` policy. If the row's SQL statement makes it too large, lower `row_query_max_length`.")
	KafkaProduceRejected = defineStandard("KAFKA_PRODUCE_REJECTED", OnlyDelays,
		"The broker rejected a batch. binlogmq keeps retrying.",
		"If this persists, check the broker's log. The message names the Kafka error.")
	KafkaReplicasUnavailable = define("KAFKA_REPLICAS_UNAVAILABLE", OnlyDelays,
		"A partition has no leader or fewer in-sync replicas than `min.insync.replicas`, or its replication has stalled. Or a new topic waits for brokers. binlogmq keeps retrying, also after a restart.",
		"Start the missing brokers and controllers.")
	KafkaPartitionsChanged = define("KAFKA_PARTITIONS_CHANGED", KindEpoch,
		"A topic's partition count changed, which moves keys between partitions.",
		"If it grew, let consumers catch up and restart binlogmq. If it shrank, restore the count. Otherwise [reset the sink](../guide/failures.md#reset-a-sink) with `binlogmq recover`.")
	KafkaClusterChanged = define("KAFKA_CLUSTER_CHANGED", KindConflict,
		"The cluster ID changed while the sink was running.",
		"Correct `kafka.brokers`. If the cluster was recreated or replaced on purpose, run `binlogmq recover --choice retry`.")
	KafkaFenced = define("KAFKA_FENCED", KindConflict,
		"Another process with the same names has taken over, or the saved position is outdated.",
		"Follow the [runbook](../guide/failures.md#fencing). If there is only one process, restore the newer saved position, or [reset the sink](../guide/failures.md#reset-a-sink) with `binlogmq recover`.")
	KafkaSequenceRejected = define("KAFKA_SEQUENCE_REJECTED", KindEpoch,
		"The broker rejects the next producer sequence, although no earlier message is waiting for its replicas. The sink stops after a minute.",
		"Check for an unclean leader election or restored state, and grant READ on the topic. Otherwise [reset the sink](../guide/failures.md#reset-a-sink) with `binlogmq recover`. Redpanda needs its producer state fix of August 2024 (24.2 series).")
	KafkaMessagesLost = define("KAFKA_MESSAGES_LOST", KindEpoch,
		"A partition ends before messages that the broker had confirmed. The topic was recreated, or the cluster lost data. Unless a new leader catches up within a minute, the sink records the drift `messages_lost` and continues.",
		"A mirror restores its rows by itself. Otherwise run the command that `binlogmq status` prints; see [lost messages](../guide/kafka.md#lost-messages).")
	KafkaRecoveryAmbiguous = define("KAFKA_RECOVERY_AMBIGUOUS", KindEpoch,
		"Messages may have been in flight to a shared partition, and the records that would show their fate are deleted, compacted or unreadable.",
		"If READ on the topic is missing, grant it and retry. Otherwise [reset the sink](../guide/failures.md#reset-a-sink) with `binlogmq recover`.")
	KafkaReplayMismatch = define("KAFKA_REPLAY_MISMATCH", KindEpoch,
		"A replayed message differs from the one stored under its sequence.",
		"Use the same source server and binlogmq version as before the crash. Otherwise [reset the sink](../guide/failures.md#reset-a-sink) with `binlogmq recover`.")
	KafkaNotDrained = define("KAFKA_NOT_DRAINED", KindEpoch,
		"The configuration or the source server changed while messages after the saved position were already stored.",
		"Run the previous setup until a graceful shutdown, then apply the change. Otherwise [reset the sink](../guide/failures.md#reset-a-sink) with `binlogmq recover`.")
	KafkaStateInvalid = define("KAFKA_STATE_INVALID", KindEpoch,
		"The sink state in the saved position is corrupt or comes from a newer binlogmq.",
		"Use the version that wrote it, or restore the saved position from a backup. Otherwise [reset the sink](../guide/failures.md#reset-a-sink) with `binlogmq recover`.")
	KafkaCursorTopicInvalid = define("KAFKA_CURSOR_TOPIC_INVALID", KindExternal|OnlyDelays|ConcernsNode,
		"The cursor topic of `delivery: transactional` has unsuitable settings or an unreadable record.",
		"It needs one partition, `cleanup.policy=compact` and no other producers. A record from a newer binlogmq needs that version.")
	KafkaCommitLost = define("KAFKA_COMMIT_LOST", KindEpoch,
		"The saved position in Kafka is older than a confirmed commit. The cursor topic was deleted, or the cluster lost the commit.",
		"Run `binlogmq recover --choice reset`. A [rewind](../guide/operating.md#replay-the-last-hour) or a snapshot publishes the lost rows again.")
	KafkaTransactionHanging = define("KAFKA_TRANSACTION_HANGING", KindExternal|OnlyDelays|ConcernsNode,
		"An open transaction blocks `read_committed` consumers. Kafka 4.3 and 4.4 can lose a commit marker while a partition has no leader.",
		"Use `kafka-transactions.sh find-hanging`, then `abort`. Aborting drops confirmed rows, so [rewind](../guide/operating.md#replay-the-last-hour) the sink afterwards. Replication factor 3 with `min.insync.replicas=2` prevents this.")
)
