package migrate

// debeziumMessageKeys are the families of options that can change messages.
const debeziumMessageKeys = "column.* table.* topic.* include.* *.handling.mode *.precision.mode *.adjustment.mode key.converter.* value.converter.* converter.*"

// debeziumVerdicts cover the options of Debezium 1.0 to 3.6 and of its runtimes that are not mapped.
var debeziumVerdicts = []verdict{
	unreadVolume,
	rejectedUnless("true", "table.ignore.builtin"),
	rejectedUnless("v2", "source.struct.version"),
	rejectedUnless("__debezium_unavailable_value", "unavailable.value.placeholder"),
	rejectedUnless("select_all", "snapshot.query.mode"),
	rejectedUnless("org.apache.kafka.connect.storage.SimpleHeaderConverter", "header.converter"),
	rejectedUnless("io.debezium.connector.mysql.MySqlSourceInfoStructMaker", "sourceinfo.struct.maker"),
	rejectedUnless("io.debezium.pipeline.txmetadata.DefaultTransactionMetadataFactory", "transaction.metadata.factory"),
	rejected("post.processors", "Java plugins do not run"),
	rejected("column.propagate.source.type datatype.propagate.source.type", "schemas have no source type parameters"),
	rejected("gtid.source.includes gtid.source.excludes", "transactions cannot be filtered by their origin"),

	unnecessary("pulsar.* topic.namespace json-with-envelope", reasonUnused),
	unnecessary("include.delete", "Debezium has no such option; deletes are always published"),
	droppedUnless("false", "include.schema.comments", "schemas have no comments of tables or columns"),
	droppedUnless("false", "enable.time.adjuster", "years below 100 are never adjusted"),
	droppedUnless("false", "*converter.replace.null.with.default", "NULL always stays null"),
	droppedUnless("true", "*ignore.default.for.nullables", "NULL always stays null"),
	dropped("after.state.only output.*.format", "Debezium ignores it; for Confluent Cloud, pass --set connector.class=MySqlCdcSourceV2, or MySqlCdcSource for its first connector"),
	droppedUnless("false", "extended.headers.enabled", "messages have no __debezium.context headers"),
	dropped("signal.* notification.* incremental.snapshot.*", "use binlogmq snapshot start and status"),
	droppedUnless("none", "errors.tolerance errors.deadletterqueue.*", adviceErrors),
	droppedUnless("fail", "event.*.failure.handling.mode inconsistent.schema.handling.mode", adviceErrors),
	dropped("custom.metric.tags statistics.* openlineage.* *metrics.* metric.*", adviceMetrics),
	dropped("database.initial.statements", "binlogmq runs no custom SQL"),
	unnecessary("topic.creation.enable* *auto.create*", "binlogmq creates missing topics"),
	dropped("topic.creation.*", "its group is not in topic.creation.groups, or has no usable include list"),

	unnecessary("database.server.id*", reasonServerID),
	unnecessary("schema.history* offset* config.storage.* status.storage.*", reasonState),
	unnecessary("heartbeat.action.query", "the position advances on idle tables without writes"),
	unnecessary("exactly.once.* transaction.boundary*", "delivery is exactly once by default"),
	unnecessary("snapshot.* legacy.snapshot.* read.only min.row.count.to.stream.results", "snapshots read in chunks, without locks or writes"),
	unnecessary("database.serverTimezone database.connectionTimeZone", "TIMESTAMP values are read in UTC"),
	unnecessary("database.dbname schema.*list plugin.name slot.* publication.* include.unknown.datatypes hstore.* interval.handling.mode table.types",
		"belongs to another connector"),
	unnecessary("database.* driver.* connector.adapter", "specific to the JDBC driver"),
	lingerVerdict,
	unnecessary("max.* poll.* connect.* connection.* errors.* retriable.* binlog.* gtid.* query.* streaming.* executor.* guardrail.* "+
		"producer.* consumer.* admin.* debezium.sink.* record.processing.* topic.cache.size *converter.schemas.cache.* use.nongraceful.disconnect", reasonTuning),
	unnecessary("task* group.id plugin.* rest.* listeners* config.* internal.* quarkus.* topic.tracking.* ddl.parser.* memory.management.* custom.sanitize.pattern "+
		"log4j.* connector.client.config.override.policy", "specific to the Java runtime"),
	unnecessary("transforms.* predicates* topic.heartbeat.* heartbeat.* topic.transaction transaction.topic header.converter.* "+
		"*converter.decimal.format *converter.*.subject.name.strategy *converter.connect.meta.data *converter.auto.register.schemas *converter.use.latest.version "+
		"*converter.schemas.enable* *converter.schema.* *converter.delegate.* *converter.basic.auth.* *converter.apicurio.* *converter.enhanced.avro.schema.support", reasonUnused),
}
