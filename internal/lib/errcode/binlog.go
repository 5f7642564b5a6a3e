package errcode

// Codes for binlog content that cannot be published.
var (
	BinlogStatementFormat = define("BINLOG_STATEMENT_FORMAT",
		"A session logged DML as a statement, and the statement may write a captured table: directly, or through a view, trigger, stored function or foreign key. The binlog does not contain the changed rows.",
		"If the message asks for a grant, give it and run `binlogmq recover --choice retry`. Otherwise, set `binlog_format=ROW` for every session. Run `binlogmq recover --choice skip` (or, with binlogmq stopped, the `binlogmq cursor skip` command in the message), then `binlogmq verify --repair --delete-extra --strict`. To skip, log and count such statements, set `statement_format: skip`.")
	BinlogRollbackAmbiguous = define("BINLOG_ROLLBACK_AMBIGUOUS",
		"The binlog contains rolled-back changes to a table that is not known to be transactional. The changes may have persisted.",
		"Run `binlogmq recover --choice skip` (or, with binlogmq stopped, the `binlogmq cursor skip` command in the message), then `binlogmq verify --repair --delete-extra --strict`. Use InnoDB for captured tables.")
	BinlogRollbackTooLarge = define("BINLOG_ROLLBACK_TOO_LARGE",
		"A rollback undoes rows that are no longer buffered. A transaction larger than 1 MiB is published before its end is read, so consumers may have these rows.",
		"Run `binlogmq recover --choice skip` (or, with binlogmq stopped, the `binlogmq cursor skip` command in the message), then `binlogmq verify --repair --delete-extra --strict`. Create and drop temporary tables outside large transactions: they make the server log rolled-back rows.")
	BinlogTransactionIncomplete = define("BINLOG_TRANSACTION_INCOMPLETE",
		"A partly published transaction has no commit. The source lost its end in a crash, or logged `XA PREPARE` without `XA START`.",
		"Stop binlogmq, move past it with `binlogmq cursor set --at FILE:OFFSET`, start binlogmq and run `binlogmq verify --repair --delete-extra --strict`.")
	BinlogIncident = define("BINLOG_INCIDENT",
		"The source logged an incident: changes are missing from its binlog.",
		"Run `binlogmq recover --choice skip` (or, with binlogmq stopped, the `binlogmq cursor skip` command in the message), then `binlogmq verify --repair --delete-extra --strict`.")
	BinlogUnknownEvent = define("BINLOG_UNKNOWN_EVENT",
		"The binlog contains an unsupported event type that is not marked as ignorable.",
		"Upgrade binlogmq, or disable the server feature that writes the event. If it is offered, `binlogmq recover --choice skip` drops its transaction.")
	BinlogPartialJSON = define("BINLOG_PARTIAL_JSON",
		"A partial JSON update cannot be decoded, because the table has hidden columns.",
		"Set `binlog_row_value_options=''` on the source. Run `binlogmq recover --choice skip` (or, with binlogmq stopped, the `binlogmq cursor skip` command in the message), then `binlogmq verify --repair --delete-extra --strict`.")
	BinlogRowImage = define("BINLOG_ROW_IMAGE",
		"A row image of a system-versioned table lacks the column that distinguishes current rows from history.",
		"Set `binlog_row_image=FULL` on the source. Run `binlogmq recover --choice skip` (or, with binlogmq stopped, the `binlogmq cursor skip` command in the message), then `binlogmq verify --repair --delete-extra --strict`.")
	BinlogXAPurged = define("BINLOG_XA_PURGED",
		"An XA transaction committed after the source purged the binlog file that contains its rows.",
		"Stop binlogmq, move past it with `binlogmq cursor set --at FILE:OFFSET`, start binlogmq and run `binlogmq verify --repair --delete-extra --strict`. Keep binlogs for longer than transactions stay prepared.")
	BinlogXALimit = define("BINLOG_XA_LIMIT",
		"Too many XA transactions are prepared but neither committed nor rolled back.",
		"Run `XA RECOVER` on the source, and commit or roll back the abandoned transactions.")
	BinlogXASkip = define("BINLOG_XA_SKIP",
		"`cursor skip` names a part of an XA transaction. Its rows and its commit are logged separately, so it cannot be skipped by GTID.",
		"Stop binlogmq, move past it with `binlogmq cursor set --at FILE:OFFSET`, start binlogmq and run `binlogmq verify --repair --delete-extra --strict`.")
)
