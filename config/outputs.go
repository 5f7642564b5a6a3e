package config

// Kafka is the cluster of a Kafka sink.
type Kafka struct {
	// Bootstrap servers.
	// Required.
	Brokers Strings `yaml:"brokers" effect:"messages"`
	// The client ID, for logs and [quotas](../guide/operating.md#limit-a-sinks-rate).
	// Default: `binlogmq`.
	ClientID string `yaml:"client_id" effect:"tuning"` // empty means the default, so that stored digests keep their values
	// The [delivery mode](../guide/kafka.md#delivery-modes).
	Delivery string `yaml:"delivery" enum:"sequenced,transactional,at_least_once" default:"sequenced" effect:"messages"`
	// Batch compression.
	Compression string `yaml:"compression" enum:"none,gzip,snappy,lz4,zstd" default:"none" effect:"tuning"`
	// See [TLS](#tls).
	// Default: off.
	TLS *TLS `yaml:"tls" effect:"tuning" accepts:"bool" empty:"error"`
	// SASL authentication.
	// Default: off.
	SASL *SASL `yaml:"sasl" effect:"tuning"`
	// Handling of missing topics.
	Topics KafkaTopics `yaml:"topics" effect:"tuning"`
	// Batch size limit, from 1KiB to 96MiB. The topic's `max.message.bytes` also applies.
	BatchBytes Bytes `yaml:"batch_bytes" default:"1000000" effect:"tuning"` // the default fits the request limit of Azure Event Hubs
	// Unanswered Produce requests per broker, 1 to 5.
	RequestsInFlight int `yaml:"requests_in_flight" default:"5" effect:"tuning"`
	// Time that a broker may take for a request, from 10ms to 1h.
	RequestTimeout Duration `yaml:"request_timeout" default:"30s" effect:"tuning"`

	// Transactional only. Minimum time between commits, except under load. The first row after a pause does not wait.
	// Default: `20ms`.
	CommitInterval Duration `yaml:"commit_interval" effect:"tuning"`
	// Transactional only. A source transaction with more key, value and header bytes is split. At most `window`, and
	// less than `ring.bytes`.
	// Default: half of the smaller of `window` and `ring.bytes`.
	MaxTransactionBytes Bytes `yaml:"max_transaction_bytes" effect:"tuning"`
	// Transactional only. Brokers abort a transaction after this time. A source transaction is split after half of it.
	// Default: `1m`.
	TransactionTimeout Duration `yaml:"transaction_timeout" effect:"tuning"`

	explicitCompression bool // the file has the key
}

// SASL authenticates against Kafka.
type SASL struct {
	// `oauthbearer` takes one of `token_file`, `oauth` and `aws_iam`.
	// Default: with a token, `oauthbearer`.
	Mechanism string `yaml:"mechanism" enum:"plain,scram-sha-256,scram-sha-512,oauthbearer"`
	// The user name.
	// Required without a token.
	User string `yaml:"user"`
	// The password.
	Password Secret `yaml:"password"`
	// A [file](../guide/deployment.md#secrets-in-files) with the password.
	PasswordFile string `yaml:"password_file" effect:"local"`
	// A [file](../guide/deployment.md#secrets-in-files) with a token.
	TokenFile string `yaml:"token_file" effect:"local"`
	// Get tokens from an [OAuth server](#oauth).
	// Default: off.
	OAuth *OAuth `yaml:"oauth"`
	// Log in to Amazon MSK with [IAM](#aws-iam). Requires `tls`.
	// Default: off.
	AWSIAM *AWSIAM `yaml:"aws_iam"`
}

// KafkaTopics configures topic creation. A zero selects the broker's default.
type KafkaTopics struct {
	// Create missing topics. Otherwise a missing topic stops the sink.
	Create *bool `yaml:"create" default:"true"`
	// If a topic in use is deleted, recreate it and continue with a warning.
	// Default: `false`; true with `mirror`.
	Recreate bool `yaml:"recreate"`
	// Partitions of a new topic; 0 uses the broker's default.
	// Default: `0`.
	Partitions int32 `yaml:"partitions"`
	// Replicas of a new topic. 0 uses the broker's default, or [up to three](../guide/kafka.md#topics) if that is one.
	// Default: `0`.
	ReplicationFactor int16 `yaml:"replication_factor"`
	// Settings of a new topic, such as `min.insync.replicas`. They override [those of a mirror](../guide/kafka.md#topics).
	Configs map[string]string `yaml:"configs"`
	// [Other settings for some topics](../guide/kafka.md#topic-groups).
	Groups []KafkaTopicGroup `yaml:"groups" json:",omitzero"`
}

// KafkaTopicGroup overrides [KafkaTopics] for the topics that it matches.
type KafkaTopicGroup struct {
	// Topic names, with `*` and `?` as wildcards. A leading `!` excludes topics.
	// Required.
	Match []string `yaml:"match"`
	// Partitions of a new topic.
	// Default: `topics.partitions`.
	Partitions int32 `yaml:"partitions"`
	// Replicas of a new topic.
	// Default: `topics.replication_factor`.
	ReplicationFactor int16 `yaml:"replication_factor"`
	// Settings that add to `topics.configs`, or replace them. They cannot undo a mirror's compaction or deadline.
	Configs map[string]string `yaml:"configs"`
}

// Pulsar is the cluster of a Pulsar sink.
type Pulsar struct {
	// `pulsar://host:port` or `pulsar+ssl://host:port`. You can [list
	// several](../guide/pulsar.md#when-a-broker-is-down).
	// Required.
	URL string `yaml:"url" effect:"messages"`
	// `http://host:port` of the admin service, for creating partitioned topics and reading policies. You can [list
	// several](../guide/pulsar.md#when-a-broker-is-down).
	AdminURL string `yaml:"admin_url" effect:"tuning"`
	// The authentication token.
	Token Secret `yaml:"token" effect:"tuning"`
	// A [file](../guide/deployment.md#secrets-in-files) with a token.
	TokenFile string `yaml:"token_file" effect:"local"`
	// Get tokens from an [OAuth server](#oauth).
	// Default: off.
	OAuth *OAuth `yaml:"oauth" effect:"tuning"`
	// See [TLS](#tls). The URL scheme decides whether TLS is used.
	// Default: system roots.
	TLS *TLS `yaml:"tls" effect:"tuning" accepts:"bool" empty:"error"`
	// `wire` is binlogmq's own producer. `client` is the official Go client, which uses several times the CPU and
	// reports less about failures. You can switch at any time.
	Producer string `yaml:"producer" enum:"wire,client" default:"wire" effect:"tuning"`
	// Pack several messages into one entry. Requires `wire`.
	Batching bool `yaml:"batching" effect:"tuning"`
	// Message compression.
	Compression string `yaml:"compression" enum:"none,lz4,zlib,zstd,snappy" default:"none" effect:"tuning"`
	// Handling of missing topics.
	Topics PulsarTopics `yaml:"topics" effect:"tuning"`
	// Stop if broker deduplication is off. With `false`, warn and deliver at least once.
	RequireDeduplication *bool `yaml:"require_deduplication" default:"true" effect:"tuning" empty:"error"`
	// Time until an unanswered send is retried in a new session.
	Watchdog Duration `yaml:"watchdog" default:"30s" effect:"tuning"`
	// Largest message before compression. Set at most the broker's `maxMessageSize` (5 MiB by default) minus 10 KiB.
	MaxMessageBytes Bytes `yaml:"max_message_bytes" default:"5232640" effect:"tuning"`
	// Keep it below the broker's `brokerDeduplicationProducerInactivityTimeoutMinutes` (6 hours). After a longer
	// outage, the sink reads the ends of its topics to avoid duplicates.
	DeduplicationWindow Duration `yaml:"deduplication_window" default:"5h" effect:"tuning"`
	// Closes a topic's idle producer. Must be less than `deduplication_window`.
	// Default: `1h`, at most half of `deduplication_window`.
	IdleTimeout Duration `yaml:"idle_timeout" effect:"tuning"`
	// Above this number, the longest-idle producers are closed early.
	MaxProducers int `yaml:"max_producers" default:"5000" effect:"tuning"`
	// The `TENANT/NAMESPACE` of the [marker topic](../guide/pulsar.md#topics). If the namespace of `topic` depends on
	// the table, the default is `public/default`.
	// Default: namespace of `topic`.
	MarkerNamespace string `yaml:"marker_namespace" effect:"messages"`
	// The [Pulsar schema](../guide/pulsar.md#schemas) of the messages. `json` needs `codec: flat`.
	Schema string `yaml:"schema" enum:"bytes,string,json,key_value" default:"bytes" effect:"rows"`
	// [Keep recent messages](../guide/pulsar.md#retention) for consumers that subscribe later. Set it to `false` only if a
	// retention or an existing subscription keeps them.
	// Default: on.
	Hold *PulsarHold `yaml:"hold" effect:"tuning" accepts:"bool" empty:"error"` // nil means the defaults, so that stored digests keep their values

	// DisableHold stands for "hold: false".
	DisableHold bool `yaml:"-" diff:"hold.off" effect:"local"`

	explicitHoldBytes bool // the file has the key
}

// PulsarHold keeps recent messages for consumers that subscribe later.
type PulsarHold struct {
	// How long a message is held.
	Time Duration `yaml:"time" default:"24h"`
	// The most that each partition holds, [except for some snapshots](../guide/pulsar.md#retention).
	Bytes Bytes `yaml:"bytes" default:"1GiB"`
}

// PulsarTopics configures topic creation.
type PulsarTopics struct {
	// Create missing topics.
	Create *bool `yaml:"create" default:"true"`
	// Partitions of a new topic.
	Partitions int32 `yaml:"partitions" default:"1"`
	// Give each topic a compaction threshold of 64 MiB, unless it has its own, and compact it before it fills a
	// [backlog quota](../guide/pulsar.md#backlog-quotas). Needs `admin_url` and topic policies.
	// Default: `false`; true with `mirror`.
	Compact bool `yaml:"compact"`
	// [Other partition counts for some topics](../guide/kafka.md#topic-groups).
	Groups []PulsarTopicGroup `yaml:"groups" json:",omitzero"`
}

// PulsarTopicGroup overrides [PulsarTopics] for the topics that it matches.
type PulsarTopicGroup struct {
	// Topic names, with `*` and `?` as wildcards. A name without `TENANT/NAMESPACE/` matches in every namespace. A
	// leading `!` excludes topics.
	// Required.
	Match []string `yaml:"match"`
	// Partitions of a new topic.
	// Required.
	Partitions int32 `yaml:"partitions"`
}

// File writes JSON lines to a file, or to standard output for the path "-".
type File struct {
	// The file to append to, or `"-"` for standard output. A new file gets mode 0640.
	// Required.
	Path string `yaml:"path" effect:"local"`
	// Omit the topic, key and headers.
	ValuesOnly bool `yaml:"values_only" effect:"messages"`
	// Call fsync before acknowledging a message.
	Sync *bool `yaml:"sync" default:"true" effect:"tuning" empty:"error"`
}
