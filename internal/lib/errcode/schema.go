package errcode

// Errors about table definitions and the schema history.
var (
	SchemaNoColumnNames = define("SCHEMA_NO_COLUMN_NAMES", NeedsEdit|OnlyDelays,
		"`schema: log` is set, but the binlog has no column names.",
		"Remove `schema: log`, or set `binlog_row_metadata=FULL`. Rows logged before that change still have no names; skip them with `binlogmq recover --choice skip`.")
	SchemaTableNotFound = define("SCHEMA_TABLE_NOT_FOUND", RarelyReadable|OnlyDelays,
		"The table is not in the schema history, and it was dropped or the account cannot see it.",
		"Grant SELECT on the table. If it was dropped, exclude it or skip its rows with `binlogmq recover --choice skip`.")
	SchemaAlteredLater = define("SCHEMA_ALTERED_LATER", RarelyReadable|OnlyDelays,
		"The rows predate the schema history, or follow a statement that binlogmq cannot parse. A later statement, such as DROP COLUMN or a MODIFY of an ENUM, makes their definition unrecoverable.",
		"Exclude the table, or run `binlogmq recover --choice skip`. To skip all changes up to the reported statement, [move the position](../guide/failures.md#moving-past-a-transaction) there. `binlog_row_metadata=FULL` prevents this.")
	SchemaMismatch = define("SCHEMA_MISMATCH", KindContent,
		"The columns in the binlog differ from the known definition. The account has SELECT on only some columns, or the table was altered with `sql_log_bin=0` or in a skipped transaction.",
		"Grant SELECT on the whole table. If its current columns match the rows, run `binlogmq recover --choice reload-schema`. Otherwise choose `skip`.")
	SchemaHiddenPrimaryKey = define("SCHEMA_HIDDEN_PRIMARY_KEY", RarelyReadable|OnlyDelays,
		"A table without a primary key has one extra BIGINT column in the binlog. Aliyun RDS adds such a hidden key.",
		"On Aliyun RDS, add a primary key and skip the earlier rows with `binlogmq recover --choice skip`, or exclude the table. On other servers, see SCHEMA_MISMATCH.")
	SchemaCharsetUnknown = define("SCHEMA_CHARSET_UNKNOWN", RarelyReadable|OnlyDelays,
		"The server logged CREATE TABLE without the table's character set, and the table can no longer be looked up. This affects copies of temporary tables, and CREATE TABLE ... SELECT under `sql_mode=ANSI`.",
		"Exclude the table, or skip its rows with `binlogmq recover --choice skip`. Create such tables with an explicit definition and character set.")
	SchemaVersioningUnknown = define("SCHEMA_VERSIONING_UNKNOWN", RarelyReadable|OnlyDelays,
		"A MariaDB table has the columns `row_start` and `row_end`, and it is no longer possible to tell whether it was system-versioned.",
		"Exclude the table, or skip its rows with `binlogmq recover --choice skip`.")
	SchemaUnsupportedColumn = define("SCHEMA_UNSUPPORTED_COLUMN", NeedsEdit|OnlyDelays,
		"A column has a type, a collation, or ENUM or SET values that binlogmq cannot decode.",
		"Exclude the table, change the column, or upgrade binlogmq.")
	SchemaRowsSkipped = define("SCHEMA_ROWS_SKIPPED", KindContent,
		"`on_table_error` skipped rows with this definition. They are skipped until a statement changes the table.",
		"To read new rows again, run the `schema forget` command in the message while binlogmq is stopped.")
	SchemaSkipConflict = define("SCHEMA_SKIP_CONFLICT", NeedsEdit|OnlyDelays,
		"The schema history records skipped rows, but the record cannot be applied: `schema: log` is set, or the source server changed without GTIDs.",
		"Restore the previous setting or server until every sink is past those rows. Then shut down gracefully and run `binlogmq schema forget`.")
	SchemaHistoryCorrupt = define("SCHEMA_HISTORY_CORRUPT", KindSchemaHistory,
		"The saved schema history is corrupt or was written by a newer version.",
		"Restore it from a backup. Otherwise run `binlogmq recover --choice reload-schema`.")
	SchemaHistoryTooLarge = define("SCHEMA_HISTORY_TOO_LARGE", KindExternal|NeedsEdit|OnlyDelays,
		"The definitions of the captured tables exceed 300,000 columns, 48 MiB or a ZooKeeper node, or their databases have over 300,000 tables. Identical definitions count once.",
		"Split the tables over several pipelines, or let lagging saved positions advance. With `binlog_row_metadata=FULL` this is only a warning.")
)
