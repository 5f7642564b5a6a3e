package errcode

// Codes for binlog content that cannot be published.
var (
	BinlogStatementFormat = define("BINLOG_STATEMENT_FORMAT", NeverReadable,
		"A session logged DML as a statement, which [may write a captured table](../guide/mysql.md#statement-format-sessions).",
		"See [the fix](../guide/failures.md#statement-format-transaction).")
	BinlogRollbackAmbiguous = define("BINLOG_ROLLBACK_AMBIGUOUS", NeverReadable,
		"Rolled-back changes may have persisted, because their table is not known to be transactional.",
		"Use InnoDB.")
	BinlogRollbackTooLarge = define("BINLOG_ROLLBACK_TOO_LARGE", NeverReadable,
		"A transaction over 1 MiB rolls back rows that consumers may already have.",
		"Create and drop temporary tables outside large transactions: they make the server log such rows.")
	BinlogTransactionIncomplete = define("BINLOG_TRANSACTION_INCOMPLETE", NeverReadable,
		"A partly published transaction has no commit. The source lost its end in a crash, or logged `XA PREPARE` without `XA START`.", "")
	BinlogIncident = define("BINLOG_INCIDENT", NeverReadable,
		"The source logged an incident: changes are missing from its binlog.", "")
	BinlogUnknownEvent = define("BINLOG_UNKNOWN_EVENT", RarelyReadable|OnlyDelays,
		"The binlog contains an unsupported event type.",
		"Upgrade binlogmq, or disable the feature that writes it.")
	BinlogPartialJSON = define("BINLOG_PARTIAL_JSON", NeverReadable,
		"A partial JSON update cannot be decoded, because the table has hidden columns.",
		"Set `binlog_row_value_options=''`.")
	BinlogRowImage = define("BINLOG_ROW_IMAGE", NeverReadable,
		"A row image of a system-versioned table lacks the column that distinguishes current rows from history.",
		"Set `binlog_row_image=FULL`.")
	BinlogXAPurged = define("BINLOG_XA_PURGED", NeverReadable,
		"An XA transaction committed after its rows were purged.",
		"Keep binlogs for longer than transactions stay prepared.")
	BinlogXALimit = define("BINLOG_XA_LIMIT", OnlyDelays,
		"Too many XA transactions are prepared.",
		"Find the abandoned ones with `XA RECOVER`, and end them.")
	BinlogXASkip = define("BINLOG_XA_SKIP", NeverReadable,
		"`cursor skip` names a part of an XA transaction. That cannot be skipped by GTID.", "")
)
