// Package canaljson encodes row changes and DDL as Canal's flatMessage JSON:
// one row change per message, string values, and keys in alphabetical order.
// docs/reference/formats.md lists the differences from Canal.
//
// A Codec is safe for concurrent use. Its output depends only on the event and
// the options, so a replay produces the same bytes.
package canaljson
