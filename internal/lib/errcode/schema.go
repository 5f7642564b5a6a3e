package errcode

// Errors about table definitions and the schema history.
var (
	SchemaNoColumnNames = define("SCHEMA_NO_COLUMN_NAMES", NeedsEdit|OnlyDelays,
		"`schema: log` is set, but these rows were logged without column names.",
		"Remove it, or set `binlog_row_metadata=FULL` and skip them.")
	SchemaTableNotFound = define("SCHEMA_TABLE_NOT_FOUND", RarelyReadable|OnlyDelays,
		"The table is not in the schema history, and was dropped or is hidden from the account.",
		"Grant SELECT on it.")
	SchemaAlteredLater = define("SCHEMA_ALTERED_LATER", RarelyReadable|OnlyDelays,
		"A later statement, such as DROP COLUMN, makes the rows' [definition](../guide/mysql.md#schema-history) unrecoverable.",
		"`binlog_row_metadata=FULL` prevents this.")
	SchemaMismatch = define("SCHEMA_MISMATCH", KindContent,
		"The binlog's columns differ from the known definition, because of column grants or of DDL that binlogmq did not see.",
		"Grant SELECT on the whole table. If its current columns match the rows, choose `reload-schema`, and otherwise `skip`.")
	SchemaHiddenPrimaryKey = define("SCHEMA_HIDDEN_PRIMARY_KEY", RarelyReadable|OnlyDelays,
		"A table without a primary key has an extra BIGINT column, as on Aliyun RDS.",
		"Add a primary key. On other servers, see [SCHEMA_MISMATCH](#schema_mismatch).")
	SchemaCharsetUnknown = define("SCHEMA_CHARSET_UNKNOWN", RarelyReadable|OnlyDelays,
		"CREATE TABLE was logged without a character set, and the table can no longer be looked up.",
		"This affects copies of temporary tables, and CREATE TABLE ... SELECT under `sql_mode=ANSI`. Define such tables explicitly.")
	SchemaVersioningUnknown = define("SCHEMA_VERSIONING_UNKNOWN", RarelyReadable|OnlyDelays,
		"It is unknown whether a MariaDB table with `row_start` and `row_end` was system-versioned.", "")
	SchemaUnsupportedColumn = define("SCHEMA_UNSUPPORTED_COLUMN", NeedsEdit|OnlyDelays,
		"A column has a type, a collation, or ENUM or SET values that binlogmq cannot decode.",
		"Exclude the table, change the column, or upgrade binlogmq.")
	SchemaRowsSkipped = define("SCHEMA_ROWS_SKIPPED", KindContent,
		"`on_table_error` skips this table's rows until DDL changes it.",
		"To read new rows, run the `schema forget` command in the message.")
	SchemaSkipConflict = define("SCHEMA_SKIP_CONFLICT", NeedsEdit|OnlyDelays,
		"A record of skipped rows cannot be applied with `schema: log`, or on another server without GTIDs.",
		"Restore the setting or server until every sink is past those rows. Then run `binlogmq schema forget`.")
	SchemaHistoryCorrupt = define("SCHEMA_HISTORY_CORRUPT", KindSchemaHistory,
		"The saved schema history cannot be read.",
		"The choice `reload-schema` replaces it.")
	SchemaHistoryTooLarge = define("SCHEMA_HISTORY_TOO_LARGE", KindExternal|NeedsEdit|OnlyDelays,
		"The captured definitions exceed 300,000 columns, 48 MiB or a ZooKeeper node, or their databases have over 300,000 tables.",
		"Split the pipeline, or let lagging sinks catch up. With `binlog_row_metadata=FULL`, this only warns.")
)
