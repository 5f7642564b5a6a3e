package migrate

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

// debeziumKeys identify a connector's file.
const debeziumKeys = "connector.class database.hostname debezium.source.*"

// mysqlConnector matches Debezium's classes, Confluent Cloud's, and the subclass that exports metrics on Amazon MSK.
var mysqlConnector = regexp.MustCompile(`^(io\.debezium\.connector\.\w+\.)?(MySql|MariaDb)(Connector|CdcSource(V2)?)?$|^com\.amazonaws\..*\.DebeziumMySqlMetricsConnector$`)

// debezium translates one connector.
type debezium struct {
	*translator
	version  int    // major*100 + minor; 0 for an unknown version after 1.x
	release  string // the version as it was given; empty if it is inferred
	inPulsar bool   // Pulsar's Debezium source runs the connector
	inCloud  bool   // Confluent Cloud does

	prefix, delimiter string
	namespace         string   // of Pulsar topics
	captured          []string // included table patterns
	key, value        converter
	routers           []router

	snapshots    bool // the destination starts with a snapshot
	tombstones   bool
	unwrapped    bool
	rewrites     bool // unwrapped deletes keep their row, and rows have __deleted
	keyFromValue bool
	fields       rowFields
	outboxTables []string
	outboxTopic  string
}

func (t *translator) translateDebezium(files []optionFile, overrides optionFile) error {
	for _, o := range t.all {
		o.key = canonicalDebeziumKey(o.key)
	}
	if err := t.useConnector(files, overrides); err != nil {
		return err
	}
	if class := t.take("source", "connector.class").or("MySql"); !mysqlConnector.MatchString(class) {
		return errcode.MigrateUnsupported.Errorf("connector.class is %q", class).
			WithFix("pass a configuration of Debezium's MySQL or MariaDB connector; " +
				"if the class only delegates to that, pass --set connector.class=io.debezium.connector.mysql.MySqlConnector")
	}
	t.apply(unnecessary("comment_* comment.* _* #* //*", "a comment"))
	d := &debezium{translator: t}
	d.useCloudOptions()
	d.inPulsar = t.mentions(pulsarSchema) && t.in.Brokers == ""
	if err := d.detectVersion(); err != nil {
		return err
	}
	d.prefix = d.takePrefix()
	d.delimiter = t.take("topic", "topic.delimiter").or(".")
	if d.prefix == "" || t.peek("database.hostname").value == "" {
		return errcode.New("database.hostname and topic.prefix (1.x: database.server.name) are required").WithFix("add them with --set OPTION=VALUE")
	}
	t.addDestination(t.takeRaw("name", "name").or(d.prefix))
	d.translateSource()
	d.translateTables()
	if err := d.translateStart(); err != nil {
		return err
	}
	d.translateBroker()
	d.translateFormat()
	t.sink.set("compatibility", "debezium")
	d.translateTransforms()
	d.translateConverters()
	if d.inPulsar {
		d.translateKeyValue()
	}
	d.translateColumns()
	d.translateKeyColumns()
	d.translateSkippedOperations()
	d.translateRowQuery("debezium", "include.query")
	d.translateMetadataTopics()
	t.sink.set("tombstones", d.tombstones)
	if d.take("skip_unchanged", "skip.messages.without.change").boolean(false) {
		t.sink.set("skip_unchanged", true)
	}
	t.apply(debeziumVerdicts...)
	t.finish(debeziumMessageKeys)
	return nil
}

// debeziumRenames maps Debezium Server's names and those of 1.x to the current connector's.
var debeziumRenames = []struct {
	from *regexp.Regexp
	to   string
}{
	{regexp.MustCompile(`^debezium\.source\.`), ""},
	{regexp.MustCompile(`^debezium\.(transforms|predicates)`), "$1"},
	{regexp.MustCompile(`^debezium\.format\.(key|value|header)`), "$1.converter"},
	{regexp.MustCompile(`^debezium\.format\.`), "converter."},
	{regexp.MustCompile(`^debezium\.sink\.kafka\.producer\.`), "producer."},
	{regexp.MustCompile(`^database\.history`), "schema.history.internal"},
}

func canonicalDebeziumKey(key string) string {
	for _, r := range debeziumRenames {
		key = r.from.ReplaceAllString(key, r.to)
	}
	return key
}

// useConnector combines a connector's file with its worker's. Connect takes all
// options of a converter from the file that names its class, preferably the connector's.
func (t *translator) useConnector(files []optionFile, overrides optionFile) error {
	var worker, connector optionFile
	for _, f := range files {
		if !f.has(debeziumKeys) {
			worker.options = append(worker.options, f.options...)
		} else if connector.options != nil {
			return errcode.Errorf("%s and %s are both connectors", connector.name, f.name).WithFix("migrate them one at a time")
		} else {
			connector = f
		}
	}
	for _, class := range []string{"key.converter", "value.converter"} {
		unused := &connector
		if connector.has(class) {
			unused = &worker
		} else if !worker.has(class) {
			continue
		}
		unused.options = slices.DeleteFunc(unused.options, func(o *option) bool {
			if !strings.HasPrefix(o.key, class) {
				return false
			}
			o.resolve(Unnecessary, "Connect uses the converter of the other file")
			return true
		})
	}
	t.use(worker, connector, overrides)
	return nil
}

func (d *debezium) translateSource() {
	d.setSource(d.address(d.takeRaw("source.address", "database.hostname"), d.takeRaw("source.address", "database.port")), "database.user", "database.password")
	mode := d.take("source.tls", "database.ssl.mode", "database.sslMode")
	if mode.value == "" {
		if flag := d.take("source.tls", "database.requireSSL", "database.useSSL"); flag.boolean(false) {
			mode.value = "required"
		} else if flag.key == "database.useSSL" {
			mode.value = "disabled"
		}
	}
	d.setSourceTLS(mode, "database.ssl.truststore", "database.ssl.keystore")
}

func (d *debezium) translateBroker() {
	if d.inPulsar {
		d.translatePulsarSource()
		return
	}
	if d.sinkKind(d.takeRaw("sinks", "debezium.sink.type"), "kafka", "pulsar") == "pulsar" {
		const pulsar = "debezium.sink.pulsar."
		if o := d.take("pulsar.token", pulsar+"client.authPluginClassName"); !strings.HasSuffix(o.or("Token"), "Token") {
			o.reject("only tokens are translated; ignore this option and authParams, then set pulsar.oauth or pulsar.tls")
		}
		d.addPulsarSink(pulsar+"client.authParams", pulsar+"client.serviceUrl")
		d.namespace = "persistent://" + d.take("topic", pulsar+"tenant").or("public") + "/" + d.take("topic", pulsar+"namespace").or("default") + "/"
		d.warn("keys of partitioned Pulsar topics move to other partitions; let consumers catch up before you switch")
		return
	}
	prefixes := []string{"producer.override.", "producer.", ""}
	if d.peek(product(prefixes, "", []string{"bootstrap.servers"})...).value == "" {
		// Without the worker's file, the schema history shows which cluster is in use.
		prefixes = append(prefixes, "schema.history.internal.kafka.", "schema.history.internal.producer.")
	}
	d.translateTopicCreation(d.addKafkaSink(prefixes...))
}

func (d *debezium) translateSkippedOperations() {
	o := d.take("filters, debezium.skipped.operations", "skipped.operations")
	operations := splitAny(strings.ToLower(o.or("t")), ",")
	var skip []string
	for _, operation := range operations {
		if name, ok := map[string]string{"c": "insert", "u": "update", "d": "delete"}[operation]; ok {
			skip = lists.AppendNew(skip, name)
		} else if !slices.Contains([]string{"t", "r", "none"}, operation) {
			o.reject("the supported values are c, u, d, t and none")
		}
	}
	if skip != nil {
		d.sink.add("filters").set("skip", skip)
		d.warn("skipped.operations: an update of the key counts as a delete and an insert, whereas Debezium counts it as an update")
	}
	if slices.Contains(operations, "t") || d.unwrapped || d.onlyOutbox() || d.before(200) {
		return
	}
	d.sink.child("debezium").set("skipped.operations", "none")
	if d.value.kind == "avro" {
		o.reject("Avro has no TRUNCATE events; add t")
	}
}

// translateMetadataTopics maps the topics for DDL, heartbeats and transactions.
func (d *debezium) translateMetadataTopics() {
	if d.take("ddl_topic", "include.schema.changes").boolean(true) {
		d.sink.set("ddl_topic", d.metadataTopic(d.prefix))
	}
	if ms := d.take("heartbeat.interval", "heartbeat.interval.ms").number(); ms > 0 {
		prefix := d.take("heartbeat.topic", "topic.heartbeat.prefix", "heartbeat.topics.prefix").or("__debezium-heartbeat")
		d.sink.child("heartbeat").set("interval", time.Duration(max(ms, 100))*time.Millisecond).
			set("topic", d.metadataTopic(d.take("heartbeat.topic", "topic.heartbeat.name").or(prefix+d.delimiter+d.prefix)))
	}
	if d.take("transactions", "provide.transaction.metadata").boolean(false) {
		topic := d.prefix + d.delimiter + d.take("transactions.topic", "topic.transaction").or("transaction")
		if d.before(200) {
			topic = strings.ReplaceAll(d.takeRaw("transactions.topic", "transaction.topic").or(topic), "${database.server.name}", d.prefix)
		}
		d.sink.child("transactions").set("topic", d.metadataTopic(topic)).set("empty", true)
	}
}
