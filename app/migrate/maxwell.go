package migrate

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

func (t *translator) translateMaxwell() error {
	client := t.take("name", "client_id").or("maxwell")
	t.addDestination(client)
	t.translateMaxwellSource()
	t.translateMaxwellFilter()
	start := "latest"
	if o := t.take("start", "init_position"); t.in.Offsets != nil {
		o.resolve(Unnecessary, "overridden by --offsets")
		var err error
		if start, err = maxwellPosition(decodeText(t.in.Offsets.Data), client); err != nil {
			return fmt.Errorf("%s: %w", t.in.Offsets.Name, err)
		}
	} else if parts := o.list(":"); len(parts) > 0 {
		start = strings.Join(parts[:min(len(parts), 2)], ":") // without the heartbeat
	} else {
		t.warn("start is latest; pass --offsets to resume where Maxwell stopped")
	}
	t.destination.set("start", start)
	t.translateMaxwellProducer()
	t.translateMaxwellFormat()
	t.translateRowQuery("maxwell", "output_row_query", "row_query_max_length", "output_row_query_max_length")
	t.apply(maxwellVerdicts...)
	t.finish("output_* producer_* kafka_* include_* exclude_*")
	return nil
}

// translateMaxwellService is translateMaxwell for a service that came without a properties file.
func (t *translator) translateMaxwellService() error {
	if !t.mentions("host") && !t.mentions("replication_host") && !t.mentions("config") {
		return errcode.Errorf("%s: %s names no MySQL host", t.container.file, t.container.name).WithFix("also pass Maxwell's config.properties, or add --set host=HOST")
	}
	t.apply(rejected("config", "Maxwell reads more options from this file; pass it as a second file"))
	return t.translateMaxwell()
}

var jdbcTLS = regexp.MustCompile(`(?i)sslMode=(\w+)|(?:use|require)SSL=true`)

func (t *translator) translateMaxwellSource() {
	role := ""
	if t.peek("replication_host").value != "" {
		role = "replication_"
	}
	t.setSource(t.address(t.takeRaw("source.address", role+"host"), t.takeRaw("source.address", role+"port")), role+"user", role+"password")
	mode := t.take("source.tls", role+"ssl", "ssl")
	options := t.peek(role + "jdbc_options").value
	if m := jdbcTLS.FindStringSubmatch(options); m != nil && mode.value == "" {
		mode = t.takeRaw("source.tls", role+"jdbc_options")
		mode.value = cmp.Or(m[1], "required")
	} else if mode.value == "" && strings.Contains(options, "useSSL=false") {
		mode = t.takeRaw("source.tls", role+"jdbc_options")
		mode.value = "disabled"
	}
	t.setSourceTLS(mode, "", "")
}

var maxwellTopicFields = strings.NewReplacer("%{database}", "{schema}", "%{table}", "{table}")

func (t *translator) translateMaxwellProducer() {
	ddl := t.take("ddl_topic", "output_ddl")
	ddlTopic := "maxwell"
	switch t.sinkKind(t.takeRaw("sinks", "producer"), "stdout", "kafka", "file") {
	case "kafka":
		t.addKafkaSink("kafka.")
		o := t.take("topic", "kafka_topic")
		topic := maxwellTopicFields.Replace(o.or("maxwell"))
		if strings.Contains(topic, "%{") {
			o.reject("only %{database} and %{table} are supported, so that a row's changes stay in order")
		}
		t.sink.set("topic", topic)
		ddlTopic = t.take("ddl_topic", "ddl_kafka_topic").or(topic)
		t.translateMaxwellPartitioning()
		if ddl.boolean(false) {
			t.warn("output_ddl: DDL goes to partition 0, whereas Maxwell hashes its database or table; with several partitions, a consumer can get a new column before its DDL")
		}
		if t.peek("ignore_producer_error").value != "false" {
			t.warn("Maxwell skips a row that is too large for Kafka, but binlogmq stops; to continue without its largest values, set oversize: stub")
		}
	case "file":
		t.addSink("file").set("path", t.requiredSetting(t.takeRaw("file.path", "output_file"), "OUTPUT_FILE", "changes.jsonl")).set("values_only", true)
	default:
		t.addSink("file").set("path", "-").set("values_only", true)
	}
	if ddl.boolean(false) {
		t.sink.set("ddl_topic", ddlTopic)
		if strings.Contains(ddlTopic, "{") {
			ddl.reject("DDL goes to one topic; set ddl_kafka_topic to a fixed name")
		}
	}
}

// translateMaxwellPartitioning keeps rows in their partitions. Maxwell's default becomes
// {by: database, hash: maxwell}, and primary_key with murmur3 {by: key, hash: maxwell_murmur3}.
func (t *translator) translateMaxwellPartitioning() {
	take := func(name string) *option {
		return t.take("partitioning", "producer_partition_"+name, "kafka_partition_"+name)
	}
	names := map[string]string{"database": "database", "table": "table", "primary_key": "key", "column": "columns"}
	by := take("by").choice("database", "table", "primary_key", "column")
	rule := t.sink.add("partitioning").set("by", names[by]).set("hash", "maxwell")
	if by == "column" {
		rule.set("columns", take("columns").list(",")).set("fallback", names[take("by_fallback").choice("database", "table", "primary_key")])
		t.warn("producer_partition_columns: Maxwell skips a column whose name differs in letter case, but binlogmq hashes it, which moves its rows; remove such a name from partitioning")
	}
	if t.take("partitioning.hash", "kafka_partition_hash").choice("default", "murmur3") == "murmur3" {
		rule.set("hash", "maxwell_murmur3")
	}
}

func (t *translator) translateMaxwellFormat() {
	t.sink.set("codec", "maxwell").set("compatibility", "maxwell").set("key_change", "update").set("key_rule", "legacy")
	format := t.sink.child("maxwell").set("kafka_key_format", t.take("maxwell.kafka_key_format", "kafka_key_format").choice("hash", "array"))
	for _, key := range []string{"output_nulls", "output_commit_info", "output_xoffset"} {
		format.set(key, t.take("maxwell."+key, key).boolean(true))
	}
	for _, o := range t.pending("output_binlog_position output_gtid_position output_server_id output_thread_id output_primary_keys output_primary_key_columns output_null_zerodates") {
		format.set(o.key, t.take("maxwell."+o.key, o.key).boolean(false))
	}
	o := t.take("columns.exclude", "exclude_columns")
	var columns []string
	for _, name := range o.list(",") {
		columns = append(columns, t.patterns(o, strings.Trim(name, "/"), 1)...)
	}
	columns = unique(columns)
	if columns != nil {
		t.sink.add("columns").set("table", "*.*").set("exclude", columns).set("if_exists", true).set("clear_key", true)
	}
	if o := t.take("log.level", "log_level"); o.value != "" {
		t.root.child("log").set("level", strings.Replace(o.choice("info", "trace", "debug", "warn", "error"), "trace", "debug", 1))
	}
}

var maxwellVerdicts = []verdict{
	rejectedUnless("false", "output_schema_id output_push_timestamp"),
	rejectedUnless("none", "encrypt"),
	rejected("output_naming_strategy", "columns keep their names"),
	rejected("javascript custom_producer.factory", "scripts and plugins do not run; see filters, columns and routes"),
	rejected("include_column_values", adviceRowFilter),

	dropped("env_config*", "options from the environment are not read; pass them with --set"),
	droppedUnless("false", "ignore_producer_error dead_letter_topic ignore_missing_schema", adviceErrors),
	dropped("metrics_* http_* custom_health.*", adviceMetrics),
	dropped("ha jgroups_config raft_member_id zookeeper_*", "for standby nodes, set meta.mysql or meta.zookeeper"),
	dropped("master_recovery", "source failover requires GTIDs"),
	dropped("bootstrapper*", "use binlogmq snapshot start"),
	dropped("replay", "binlogmq always saves its position"),

	unnecessary("replica_server_id", reasonServerID),
	unnecessary("gtid_mode", "binlogmq uses GTIDs if the source has them"),
	unnecessary("*jdbc_options kafka_version daemon config", "specific to the Java runtime"),
	unnecessary("host port user password schema_* max_schemas recapture_schema", reasonState),
	lingerVerdict,
	unnecessary("kafka.* producer_ack_timeout binlog_* buffer_memory_usage replication_reconnection_retries", reasonTuning),
	unnecessary("replication_* *_partition_* *kafka_topic output_file *row_query_max_length secret_key custom_producer.* "+
		"kinesis_* sqs_* sns_* nats_* *pubsub_* bigquery_* rabbitmq_* redis_*", reasonUnused),
}
