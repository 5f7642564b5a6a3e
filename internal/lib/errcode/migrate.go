package errcode

// Codes of binlogmq migrate.
var (
	MigrateUnreadable = define("MIGRATE_UNREADABLE", OnlyDelays,
		"A file is incomplete or [unsupported](../guide/migrating.md#input-files).",
		"Add missing options with `--set`.")
	MigrateUnsupported = define("MIGRATE_UNSUPPORTED", OnlyDelays,
		"An option has no equivalent, so messages could differ from the original's.",
		"Replace the option with `--set`, or, unless it hides tables or columns, accept the difference with `--ignore`.")
)
