// Package generated describes the servers that leave generated columns out of the binlog.
// No setting makes them log such a column, so advice about binlog_row_image cannot help.
package generated

import "github.com/binlogmq/binlogmq/internal/lib/errcode"

// OmittedSince is the first version of MariaDB that is known to do so.
const OmittedSince = 110800

// The texts of errors, warnings and table states.
const (
	Cause   = "MariaDB 11.8 leaves generated columns out of updates and deletes"
	Exclude = "exclude the column in the sink's columns"
	Fix     = Exclude + ", or make it an ordinary column"
)

// MissingError is an error that advises binlog_row_image, because a row image lacks a column.
// The encoder replaces that advice if the column is generated.
type MissingError struct {
	errcode.Message
	Column      string
	Alternative string // how a key or rule can do without the value, or ""
}
