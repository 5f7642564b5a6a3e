// Package maxwell encodes row changes and DDL as Maxwell's JSON, with Maxwell's
// Kafka keys. docs/reference/formats.md lists the differences from Maxwell.
//
// A Codec is safe for concurrent use. Its output depends only on the event and
// the options, so a replay produces the same bytes. For that reason, _uuid and
// xid are derived from the binlog position.
package maxwell
