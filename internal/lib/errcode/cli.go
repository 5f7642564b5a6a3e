package errcode

// Codes of the commands.
var (
	CLIUsage = define("CLI_USAGE", OnlyDelays,
		"A command, flag or argument is missing or invalid.", "")
	CLIFailed = define("CLI_FAILED", OnlyDelays,
		"A command failed for another reason, such as an I/O error.", "")
	CLINotConfirmed = defineStandard("CLI_NOT_CONFIRMED", OnlyDelays,
		"The prompt was not answered with `yes`. Nothing was changed.",
		"Type `yes`, or pass `--yes`.")
	CLIRecipeUnfit = define("CLI_RECIPE_UNFIT", OnlyDelays,
		"`recipe` cannot write a correct copy from this sink.",
		"`init --for` writes a [sink that fits](../guide/consuming.md).")
	CLICopyIncomplete = define("CLI_COPY_INCOMPLETE", OnlyDelays,
		"`recipe --wait` reached its time limit, or a repair needs an operator.", "")
	CLIFileExists = defineStandard("CLI_FILE_EXISTS", OnlyDelays,
		"`binlogmq init` would overwrite a file.",
		"Choose another path with `--config`, or pass `--force`. A token file is never overwritten: delete it, or make it private.")
	CLINotFound = define("CLI_NOT_FOUND", OnlyDelays,
		"The saved position, table, snapshot or transaction that a command names does not exist.", "")
	CLIAdminUnreachable = define("CLI_ADMIN_UNREACHABLE", OnlyDelays,
		"The command cannot reach the running process.",
		"With file state, run it as the process's user. Otherwise set `admin.listen` and a token, or pass `--admin`.")
	CLIAdminRejected = define("CLI_ADMIN_REJECTED", OnlyDelays,
		"The running process rejected a request.",
		"In a cluster, pass the owner's address with `--admin`.")
	CLIUncleanShutdown = define("CLI_UNCLEAN_SHUTDOWN", OnlyDelays,
		"The change is unsafe because the last run did not shut down gracefully.",
		"Run the same configuration until it catches up or stops, and then send SIGTERM.")
	CLISnapshotActive = define("CLI_SNAPSHOT_ACTIVE", OnlyDelays,
		"A snapshot in progress prevents a consistent export or import.",
		"Wait for it. For an export, stopping binlogmq is enough.")
	CLIImportInvalid = defineStandard("CLI_IMPORT_INVALID", OnlyDelays,
		"The positions to import are unreadable or were modified.",
		"Use the unchanged output of `binlogmq cursor export`. For Canal, use the `meta.dat` or ZooKeeper of a stopped server.")
	CLIImportConflict = define("CLI_IMPORT_CONFLICT", OnlyDelays,
		"A Canal position cannot be numbered consistently with the saved positions.",
		"Run binlogmq until it saves them again, or move them as the message says.")
	StateWrongDirectory = define("STATE_WRONG_DIRECTORY", KindContent,
		"The state is next to the configuration file, but not in the working directory.",
		"Set `meta.file.directory` to an absolute path.")
)
