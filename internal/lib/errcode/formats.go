package errcode

// Errors of message schemas.
var (
	SinkSchemaRejected = define("SINK_SCHEMA_REJECTED", OnlyDelays,
		"The schema registry or Pulsar rejects a table's Avro schema, usually after a column changed its type.",
		"Relax the compatibility level, or route the table to a new topic.")
	SinkRegistryUnavailable = define("SINK_REGISTRY_UNAVAILABLE", OnlyDelays|ConcernsNode,
		"The schema registry does not answer. The sink retries.",
		"Check `avro.registry`.")
	SinkRegistryDenied = defineStandard("SINK_REGISTRY_DENIED", OnlyDelays|ConcernsNode,
		"The schema registry rejects the credentials or denies access to a subject. The sink retries.",
		"Check the credentials in `avro.registry` and their permissions. The sink must read and write the subject.")
)
