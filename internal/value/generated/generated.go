// Package generated describes the servers that leave generated columns out of the binlog.
// No setting makes them log such a column, so advice about binlog_row_image cannot help.
package generated

// OmittedSince is the first version of MariaDB that is known to do so.
const OmittedSince = 110800

// The texts of errors, warnings and table states.
const (
	Cause   = "MariaDB 11.8 leaves generated columns out of updates and deletes"
	Exclude = "exclude the column in the sink's columns"
	Fix     = Exclude + ", or make it an ordinary column"
)
