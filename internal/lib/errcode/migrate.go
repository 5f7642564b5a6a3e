package errcode

// Codes of binlogmq migrate.
var (
	MigrateUnreadable = define("MIGRATE_UNREADABLE", OnlyDelays,
		"A file is not a complete configuration or position of Debezium, Maxwell or Canal.",
		"Pass one of the [supported files](../guide/migrating.md#input-files), and add missing options with `--set`.")
	MigrateUnsupported = define("MIGRATE_UNSUPPORTED", OnlyDelays,
		"An option has no equivalent, so messages could differ from the original's.",
		"Replace the option with `--set`, or, unless it hides tables or columns, accept the difference with `--ignore`.")
)
