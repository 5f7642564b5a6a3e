package errcode

// Codes of binlogmq migrate.
var (
	MigrateUnreadable = define("MIGRATE_UNREADABLE", OnlyDelays,
		"A file is incomplete or [unsupported](../guide/migrating.md#input-files).",
		"Add missing options with `--set`.")
	MigrateUnsupported = define("MIGRATE_UNSUPPORTED", OnlyDelays,
		"An option has no equivalent, so messages could differ from the original's.",
		"[Replace or ignore it](../guide/migrating.md#translate-the-configuration).")
)
