package config

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/internal/lib/defaults"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/topicname"
)

// debeziumPrefix matches prefixes that are valid for Debezium and in topic names.
var debeziumPrefix = regexp.MustCompile(`^[A-Za-z0-9._-]+$`)

// pulsarNamespace matches TENANT/NAMESPACE without variables, spaces and control characters.
var pulsarNamespace = regexp.MustCompile(`^[^/{}\x00-\x20\x7f]+/[^/{}\x00-\x20\x7f]+$`)

func (r *report) checkSink(key string, s *Sink, d *Destination) {
	kinds := countSet(s.Kafka != nil, s.Pulsar != nil, s.File != nil)
	if s.Kafka != nil {
		r.checkKafka(key+".kafka", s.Kafka)
		r.checkKafkaGroups(key+".kafka.topics.groups", s)
		r.checkTransactions(key+".kafka", s.Kafka, s.Window, d.Ring)
	}
	if s.AutoRepair != nil {
		r.checkAutoRepair(key+".auto_repair", s.AutoRepair)
	}
	if s.Pulsar != nil {
		r.checkPulsar(key+".pulsar", s.Pulsar)
		r.checkPulsarSchema(key, s)
	}
	if s.File != nil {
		r.require(s.File.Path != "", key+".file.path", `required; use "-" for standard output`)
	}
	r.require(kinds == 1, key, "exactly one of kafka, pulsar and file is required, found %d", kinds)
	r.requireKind(key, s, d)
	r.checkTemplate(key+".topic", s.Topic, topicname.OfTable)
	r.checkTemplate(key+".ddl_topic", s.DDLTopic, topicname.OfNone)
	r.checkTemplate(key+".dead_letter_topic", s.DeadLetter, topicname.OfTable)
	if s.FollowsDebezium() {
		r.checkTimeFormats(key, s)
		isDefault := s.Debezium.Prefix == d.Name // which has its own check
		r.require(isDefault || debeziumPrefix.MatchString(s.Debezium.Prefix), key+".debezium.topic.prefix", "may contain only letters, digits, ., - and _")
	}
	r.checkFormat(key, s)
	r.checkOversize(key, s)
	r.checkRules(key, s)
	r.checkRowQuery(key, s, d)
	r.checkExtraHeaders(key+".extra_headers", s)
	for i, k := range s.KeyColumns {
		entryKey := indexKey(key+".key_columns", i)
		r.checkTables(entryKey+".table", []string{k.Table})
		r.require(len(k.Columns) > 0, entryKey+".columns", "at least one column is required")
	}
	r.checkTables(key+".tables", s.Tables)
	r.require(s.Workers >= 0 && s.Workers <= 256, key+".workers", "must be between 1 and 256, or 0 for the default")
	r.require(s.Window >= 1<<20, key+".window", "must be at least 1MiB")
}

func (r *report) checkTemplate(key, template string, fields []string) {
	if _, err := topicname.Parse(template, fields); err != nil {
		r.invalid(key, "%v", err)
	}
}

func (r *report) checkOversize(key string, s *Sink) {
	r.require(s.MaxMessage == 0 || s.MaxMessage >= 1<<10, key+".max_message_bytes", "must be at least 1KiB; omit it to use the topic's limit")
	switch topic := key + ".dead_letter_topic"; {
	case s.Oversize != "dead_letter":
		r.require(s.DeadLetter == "", topic, "requires oversize: dead_letter")
	case s.DeadLetter == "":
		r.invalid(topic, "required with oversize: dead_letter")
	default:
		r.require(s.DeadLetter != s.Topic && s.DeadLetter != s.DDLTopic, topic, "must differ from topic and ddl_topic")
	}
	if s.File != nil {
		r.require(s.Oversize == "stop" || s.MaxMessage != 0, key+".max_message_bytes", "required for this oversize policy, because a file has no size limit")
		r.require(!s.File.ValuesOnly || s.Oversize != "split", key+".oversize", "split requires headers, which file.values_only omits")
	}
}

func (r *report) checkKafka(key string, k *Kafka) {
	r.checkAddresses(key+".brokers", k.Brokers, false)
	isText := utf8.ValidString(k.ClientID) && !strings.ContainsFunc(k.ClientID, unicode.IsControl)
	r.require(isText && len(k.ClientID) <= 255, key+".client_id", "must be text of at most 255 bytes, without control characters")
	timeout := k.RequestTimeout.Value()
	r.require(timeout >= 10*time.Millisecond && timeout <= time.Hour, key+".request_timeout", "must be between 10ms and 1h")
	r.require(k.BatchBytes >= 1<<10 && k.BatchBytes <= defaults.KafkaMaxBatchBytes, key+".batch_bytes", "must be between 1KiB and 96MiB")
	r.require(k.RequestsInFlight >= 1 && k.RequestsInFlight <= 5, key+".requests_in_flight", "must be between 1 and 5")
	r.checkTLS(key+".tls", k.TLS)
	if k.SASL != nil {
		r.checkSASL(key+".sasl", k.SASL, k.TLS)
	}
	r.require(*k.Topics.Create || !k.Topics.Recreate, key+".topics.recreate", "requires create: true")
	r.require(k.Topics.Partitions >= 0, key+".topics.partitions", "must be positive, or 0 for the broker's default")
	r.require(k.Topics.ReplicationFactor >= 0, key+".topics.replication_factor", "must be positive, or 0 for the broker's default")
}

func (r *report) checkTransactions(key string, k *Kafka, window Bytes, ring Ring) {
	if k.Delivery != "transactional" {
		const text = "requires delivery: transactional"
		r.require(k.CommitInterval == 0, key+".commit_interval", text)
		r.require(k.MaxTransactionBytes == 0, key+".max_transaction_bytes", text)
		r.require(k.TransactionTimeout == 0, key+".transaction_timeout", text)
		return
	}
	timeout, interval, size := k.TransactionTimeout.Value(), k.CommitInterval.Value(), k.MaxTransactionBytes
	r.require(timeout >= time.Second && timeout <= 15*time.Minute, key+".transaction_timeout", "must be between 1s and 15m")
	r.require(interval >= time.Millisecond && interval <= timeout/2, key+".commit_interval", "must be between 1ms and half of transaction_timeout")
	// Uncommitted messages occupy the ring and the window, so a transaction must fit in both.
	r.require(size >= 64<<10 && size <= window && size < ring.Bytes, key+".max_transaction_bytes",
		"must be between 64KiB and the sink's window (%d bytes), and less than ring.bytes (%d)", window, ring.Bytes)
}

func (r *report) checkPulsar(key string, p *Pulsar) {
	r.checkPulsarURLs(key, p)
	r.require(!p.Batching || p.Producer == "wire", key+".batching", "requires producer: wire, because the client's batches are not exactly-once across a restart")
	r.require(p.Watchdog.Value() >= time.Second, key+".watchdog", "must be at least 1s")
	r.require(p.IdleTimeout.Value() >= time.Second && p.IdleTimeout < p.DeduplicationWindow, key+".idle_timeout", "must be at least 1s and less than deduplication_window")
	if h := p.Hold; h != nil {
		r.require(h.Time.Value() >= time.Second, key+".hold.time", "must be at least 1s")
		r.require(h.Bytes >= 1<<10, key+".hold.bytes", "must be at least 1KiB")
	}
	r.require(p.MaxProducers > 0, key+".max_producers", "must be positive")
	r.require(!p.Topics.Compact || p.AdminURL != "", key+".topics.compact", "needs admin_url")
	r.require(p.Topics.Partitions > 0, key+".topics.partitions", "must be positive")
	r.checkPulsarGroups(key+".topics.groups", p.Topics.Groups)
	r.require(!p.Topics.Partitioned() || !*p.Topics.Create || p.AdminURL != "", key+".topics.partitions",
		"partitioned topics can only be created through admin_url").withFix("set it, or create them yourself and set topics.create to false")
	r.require(p.MarkerNamespace == "" || pulsarNamespace.MatchString(p.MarkerNamespace), key+".marker_namespace", "expected TENANT/NAMESPACE")
	r.checkTLS(key+".tls", p.TLS)
	r.checkPulsarLogin(key, p)
}

func (r *report) checkPulsarURLs(key string, p *Pulsar) {
	if r.checkURL(key+".url", p.URL, "pulsar://", "pulsar+ssl://") {
		_, hosts, _ := strings.Cut(p.URL, "://")
		for host := range strings.SplitSeq(strings.TrimSuffix(hosts, "/"), ",") {
			u, err := url.Parse("pulsar://" + host)
			r.require(err == nil && u.Hostname() != "" && u.Path == "" && u.RawQuery == "", key+".url", "%s is not host:port", show(host))
		}
	}
	if p.AdminURL != "" && r.checkURL(key+".admin_url", p.AdminURL, "http://", "https://") {
		scheme, _, _ := strings.Cut(p.AdminURL, "://")
		invalid := func(address string) bool {
			u, err := url.Parse(address)
			return err != nil || u.Host == "" || u.Scheme != scheme
		}
		r.require(!slices.ContainsFunc(p.AdminURLs(), invalid), key+".admin_url", "expected http://host:port or https://host:port, or a list such as http://a:8080,b:8080")
	}
	unencrypted := strings.HasPrefix(p.URL, "pulsar://") && !strings.HasPrefix(p.AdminURL, "https://")
	r.require(p.TLS == nil || !unencrypted, key+".tls", "has no effect, because pulsar:// is not encrypted").withFix("write pulsar+ssl:// in url")
}

func (r *report) checkPulsarSchema(key string, s *Sink) {
	schema, field := s.Pulsar.Schema, key+".pulsar.schema"
	if schema == "bytes" {
		return
	}
	if s.UsesKeyValue() {
		r.checkKeyValue(field, s)
	} else {
		r.require(s.Codec != "avro" && s.Codec != "canal-protobuf", field, "%s needs a JSON codec, not %s", schema, s.Codec).withFix("remove the key")
	}
	r.require(schema != "json" || s.Codec == "flat", field, "json needs codec: flat").withFix("use string")
	r.require(schema != "json" || s.DDLTopic != s.Topic, field, "json does not describe DDL messages").withFix("choose another ddl_topic, or use string")
	r.require(s.Pulsar.Producer == "wire", field, "requires producer: wire").withFix("remove one of the keys")
	r.require(s.Oversize != "split", field, "parts of a message do not match a schema").withFix("remove the key, or choose another oversize policy")
}

func (r *report) checkKeyValue(field string, s *Sink) {
	r.require(s.Codec == "flat" || s.FollowsDebezium(), field, "key_value needs codec: flat, debezium or avro").withFix("choose one of them")
	r.require(s.Key != "table", field, "key_value needs JSON objects as keys").withFix("remove key: table")
	r.require(s.DDLTopic != s.Topic, field, "key_value cannot describe rows and DDL in one topic").withFix("choose another ddl_topic")
	if !s.FollowsDebezium() {
		return
	}
	d := &s.Debezium
	r.require(d.KeyConverter == "json" && d.KeyField == "", field, "key_value needs JSON objects as keys").withFix("remove debezium.key.converter and key.field")
	inValues := *d.Schemas && s.Codec == "debezium"
	inKeys := d.KeySchemas != nil && *d.KeySchemas
	r.require(!inValues && !inKeys, field, "key_value keeps schemas in the broker").withFix("remove debezium.schemas.enable and key.schemas.enable")
}
