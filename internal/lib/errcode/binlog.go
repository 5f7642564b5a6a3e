package errcode

// Codes for binlog content that cannot be published.
var (
	BinlogStatementFormat = define("BINLOG_STATEMENT_FORMAT", NeverReadable,
		"A session logged DML as a statement, which [may write a captured table](../guide/mysql.md#statement-format-sessions). The binlog does not contain the changed rows.",
		"If the message has a `GRANT`, run it and retry. Otherwise set `binlog_format=ROW` in that client, and run `binlogmq recover --choice skip`.")
	BinlogRollbackAmbiguous = define("BINLOG_ROLLBACK_AMBIGUOUS", NeverReadable,
		"The binlog contains rolled-back changes to a table that is not known to be transactional. The changes may have persisted.",
		"Use InnoDB for captured tables. Then run `binlogmq recover --choice skip`.")
	BinlogRollbackTooLarge = define("BINLOG_ROLLBACK_TOO_LARGE", NeverReadable,
		"A rollback undoes rows that are no longer buffered. A transaction larger than 1 MiB is published before its end is read, so consumers may have these rows.",
		"Create and drop temporary tables outside large transactions: they make the server log rolled-back rows. Then run `binlogmq recover --choice skip`.")
	BinlogTransactionIncomplete = define("BINLOG_TRANSACTION_INCOMPLETE", NeverReadable,
		"A partly published transaction has no commit. The source lost its end in a crash, or logged `XA PREPARE` without `XA START`.",
		"[Move past the transaction](../guide/failures.md#moving-past-a-transaction).")
	BinlogIncident = define("BINLOG_INCIDENT", NeverReadable,
		"The source logged an incident: changes are missing from its binlog.",
		"Run `binlogmq recover --choice skip`.")
	BinlogUnknownEvent = define("BINLOG_UNKNOWN_EVENT", RarelyReadable|OnlyDelays,
		"The binlog contains an unsupported event type that is not marked as ignorable.",
		"Upgrade binlogmq, or disable the server feature that writes the event. If it is offered, `binlogmq recover --choice skip` drops its transaction.")
	BinlogPartialJSON = define("BINLOG_PARTIAL_JSON", NeverReadable,
		"A partial JSON update cannot be decoded, because the table has hidden columns.",
		"Set `binlog_row_value_options=''` on the source. Then run `binlogmq recover --choice skip`.")
	BinlogRowImage = define("BINLOG_ROW_IMAGE", NeverReadable,
		"A row image of a system-versioned table lacks the column that distinguishes current rows from history.",
		"Set `binlog_row_image=FULL` on the source. Then run `binlogmq recover --choice skip`.")
	BinlogXAPurged = define("BINLOG_XA_PURGED", NeverReadable,
		"An XA transaction committed after the source purged the binlog file that contains its rows.",
		"Keep binlogs for longer than transactions stay prepared. Then [move past the transaction](../guide/failures.md#moving-past-a-transaction).")
	BinlogXALimit = define("BINLOG_XA_LIMIT", OnlyDelays,
		"Too many XA transactions are prepared but neither committed nor rolled back.",
		"Run `XA RECOVER` on the source, and commit or roll back the abandoned transactions.")
	BinlogXASkip = define("BINLOG_XA_SKIP", NeverReadable,
		"`cursor skip` names a part of an XA transaction. That cannot be skipped by GTID.",
		"[Move past the transaction](../guide/failures.md#moving-past-a-transaction).")
)
