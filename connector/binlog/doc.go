// Package binlog parses a MySQL or MariaDB binlog dump.
//
// [Stream] frames packets and verifies checksums. [Machine] assembles events
// into transactions. The event parsers can also be used alone. The formats
// follow MySQL's libs/mysql/binlog/event and MariaDB's sql/log_event.h.
//
// A Machine follows the boundaries of transactions, and leaves the rest to its parts:
//
//	location         the file, the offset and the open transaction
//	tableCache       the table of each TABLE_MAP event
//	rowsReader       rows events and their cascades
//	statementReader  what DDL and statement-format DML change
//	assembler        ordinals, buffering and rollbacks
//
// The package starts no goroutines and reads no clock. Parsers check every
// length, and return an error for invalid input instead of panicking or
// over-allocating.
package binlog
