package migrate

import (
	"regexp"
	"strings"
)

func (t *translator) translateCanalProducer(mode string) {
	var broker *section
	namespace := ""
	if mode == "kafka" {
		// Canal before 1.1.5 had other names, which still take precedence.
		for old, current := range map[string]string{"servers": "bootstrap.servers", "compressionType": "compression.type"} {
			if o := t.options["canal.mq."+old]; o != nil {
				t.options["canal.mq."+current] = o
			}
		}
		broker = t.addKafkaSink("canal.mq.", "canal.mq.properties.", "kafka.")
	} else {
		broker = t.addPulsarSink("pulsarmq.roleToken", "pulsarmq.serverUrl").
			set("admin_url", t.setting(t.takeRaw("pulsar.admin_url", "pulsarmq.adminServerUrl"), "PULSAR_ADMIN_URL", "http://pulsar:8080")).
			set("compression", t.take("pulsar.compression", "pulsarmq.compressionType").choice("none", "lz4", "zlib", "zstd", "snappy"))
		tenant := t.take("topic", "pulsarmq.topicTenantPrefix").or("public/default")
		namespace = "persistent://" + strings.Trim(strings.TrimPrefix(tenant, "persistent://"), "/") + "/"
		t.apply(dropped("pulsarmq.listenerName", "the URL's port selects the listener"), dropped("pulsarmq.enableChunking", "see oversize"))
	}
	t.sink.set("codec", "canal-json").set("key", "none").set("key_change", "update").set("key_rule", "legacy")
	if !t.take("codec", "canal.mq.flatMessage", "canal.mq.flat.message").boolean(true) {
		t.sink.set("codec", "canal-protobuf")
	}
	t.translateCanalTopics(namespace)
	if partitions := t.translateCanalPartitioning(); partitions > 1 {
		if mode != "kafka" && !broker.has("admin_url") {
			const example = "http://pulsar:8080"
			broker.set("admin_url", t.variable("PULSAR_ADMIN_URL", "needed to create partitioned topics; for example "+example, example))
		}
		broker.child("topics").set("partitions", partitions)
	}
	t.translateCanalFields(t.sink)
	var skip []string
	for _, operation := range []string{"insert", "update", "delete"} {
		if t.take("filters", "canal.instance.filter.dml."+operation).boolean(false) {
			skip = append(skip, operation)
		}
	}
	if skip != nil {
		t.sink.add("filters").set("skip", skip)
	}
}

func (t *translator) translateCanalTopics(namespace string) {
	topic := t.take("topic", "canal.mq.topic").or("{destination}")
	dynamic := t.take("routes", "canal.mq.dynamicTopic")
	if dynamic.value != "" {
		topic = strings.ReplaceAll(topic, ".", "_")
	}
	t.sink.set("topic", namespace+topic)
	if !t.take("ddl_topic", "canal.instance.filter.query.ddl").boolean(false) {
		t.sink.set("ddl_topic", namespace+topic)
		if dynamic.value != "" {
			t.warn("all DDL statements go to the topic %s, whereas Canal routes them like rows", topic)
		}
	}
	// Canal tries every rule with the table's full name before it tries the database.
	for _, byTable := range []bool{true, false} {
		for _, entry := range dynamic.list(",;") {
			t.addCanalRoute(dynamic, entry, byTable)
		}
	}
}

func (t *translator) addCanalRoute(o *option, entry string, byTable bool) {
	topic, expr, named := strings.Cut(entry, ":")
	if !named {
		topic, expr = "{schema}", entry
		if byTable {
			topic += "_{table}"
		}
	}
	if expr = strings.TrimSpace(expr); !strings.ContainsAny(expr, `*?+|(){}[]\$^`) {
		expr = regexp.QuoteMeta(expr)
	}
	if strings.Contains(expr, `\.`) != byTable {
		return
	}
	if _, err := regexp.Compile(expr); err != nil {
		o.reject(expr + " is not valid in RE2, which has no lookaround or backreferences")
	}
	if !byTable {
		expr = "(?:" + strings.Trim(expr, "^$") + `)\..*`
	}
	route := t.sink.add("routes").set("regex", "(?i)"+expr).set("topic", strings.ReplaceAll(strings.TrimSpace(topic), ".", "_")).set("unique_keys", false)
	if !named {
		route.set("lowercase", true)
	}
}

// translateCanalPartitioning returns the number of partitions that a new topic needs.
// Canal's default becomes {partition: 0}, and $pk$ with 8 partitions {by: key, hash: canal, partitions: 8}.
func (t *translator) translateCanalPartitioning() int64 {
	o := t.takeRaw("partitioning", "canal.mq.partitionHash") // $PK$ is no placeholder
	if o.value == "" {
		partition := t.take("partitioning", "canal.mq.partition").number()
		t.sink.add("partitioning").set("partition", partition)
		if partition > 0 && t.sink.has("ddl_topic") {
			t.warn("canal.mq.partition: DDL goes to partition 0, so a consumer can get a new column before its DDL")
		}
		return partition + 1
	}
	count := max(t.take("partitioning.partitions", "canal.mq.partitionsNum").number(), 1)
	perTopic := t.take("partitioning", "canal.mq.dynamicTopicPartitionNum")
	if perTopic.value != "" {
		t.warn("%s: rows are spread over all partitions of their topic, so each topic must have exactly the number that Canal used", perTopic.Option)
	}
	withDatabase := t.take("partitioning.hash", "canal.mq.database.hash").boolean(true)
	for _, entry := range o.list(",;") {
		expr, columns := entry, ""
		if i := strings.LastIndexByte(entry, ':'); i > 0 {
			expr, columns = entry[:i], entry[i+1:]
		}
		for _, table := range anyCase(t.patterns(o, expr, 2)) {
			rule := t.sink.add("partitioning").set("table", table).set("by", "table").set("hash", "canal")
			if strings.EqualFold(columns, "$pk$") {
				rule.set("by", "key")
			} else if columns != "" {
				rule.set("by", "columns").set("columns", splitAny(columns, "^")).set("fallback", "database")
			}
			if !withDatabase {
				rule.set("hash", "canal_no_database")
			}
			if perTopic.value == "" {
				rule.set("partitions", count)
			}
		}
	}
	t.sink.add("partitioning").set("partition", 0)
	return count
}
