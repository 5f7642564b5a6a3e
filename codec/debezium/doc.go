// Package debezium encodes row changes and DDL like Debezium's MySQL and
// MariaDB connectors with Kafka Connect's JsonConverter, with or without
// schemas, or with Confluent's AvroConverter. It can also flatten rows like
// ExtractNewRecordState. docs/reference/formats.md lists the differences from Debezium.
//
// A Codec is safe for concurrent use. Its output depends only on the event and
// the options, so a replay produces the same bytes. For that reason, the commit
// time replaces Debezium's processing time.
package debezium
