package errcode

// Codes of the commands.
var (
	CLIUsage = define("CLI_USAGE", OnlyDelays,
		"A command, flag or argument is missing or invalid.",
		"Run the command with `--help`.")
	CLIFailed = define("CLI_FAILED", OnlyDelays,
		"A command failed for a reason without a code of its own, such as an interrupt or an I/O error.",
		"Fix the cause in the message.")
	CLINotConfirmed = defineStandard("CLI_NOT_CONFIRMED", OnlyDelays,
		"The prompt was not answered with `yes`. Nothing was changed.",
		"Type `yes`, or pass `--yes`. A script needs the flag.")
	CLIRecipeUnfit = define("CLI_RECIPE_UNFIT", OnlyDelays,
		"`recipe` cannot write a correct copy from this sink.",
		"Set the keys in the message, or follow the warnings about the tables. `init --for` writes a [sink that fits](../guide/consuming.md).")
	CLICopyIncomplete = define("CLI_COPY_INCOMPLETE", OnlyDelays,
		"`recipe --wait` reached its time limit, or a repair needs an operator.",
		"Follow the fix in the message, and rerun the command. `--tables` can leave a table out.")
	CLIFileExists = defineStandard("CLI_FILE_EXISTS", OnlyDelays,
		"`binlogmq init` would overwrite a file.",
		"Choose another path with `--config`, or pass `--force`. A token file is never overwritten: delete it, or make it private.")
	CLINotFound = define("CLI_NOT_FOUND", OnlyDelays,
		"The saved position, table, snapshot or transaction that a command names does not exist.",
		"List what is saved with `binlogmq cursor show`, `schema show` or `snapshot status`.")
	CLIAdminUnreachable = define("CLI_ADMIN_UNREACHABLE", OnlyDelays,
		"The command needs the running process, but cannot reach its admin server.",
		"With file state, run the command as the process's user. Otherwise set `admin.listen` and a token, or pass the owner's address with `--admin`. Snapshot commands also work while binlogmq is stopped.")
	CLIAdminRejected = define("CLI_ADMIN_REJECTED", OnlyDelays,
		"The running process rejected a request.",
		"Correct the request. In a cluster, pass the address of the pipeline's owner with `--admin`.")
	CLIUncleanShutdown = define("CLI_UNCLEAN_SHUTDOWN", OnlyDelays,
		"The change is unsafe because the last run did not shut down gracefully.",
		"Run binlogmq with the same configuration until it catches up or reports the error, stop it with SIGTERM, and rerun the command.")
	CLISnapshotActive = define("CLI_SNAPSHOT_ACTIVE", OnlyDelays,
		"A snapshot in progress prevents a consistent export or import.",
		"Wait until `binlogmq snapshot status` shows no pending chunks. For an export, stopping binlogmq is enough.")
	CLIImportInvalid = defineStandard("CLI_IMPORT_INVALID", OnlyDelays,
		"The positions to import are unreadable or were modified.",
		"Use the unchanged output of `binlogmq cursor export`. For Canal, use the `meta.dat` or ZooKeeper of a stopped server.")
	CLIImportConflict = define("CLI_IMPORT_CONFLICT", OnlyDelays,
		"A Canal position cannot be numbered consistently with the saved positions.",
		"Run binlogmq until its positions are saved again, or move them to the position in the message. Then rerun the import.")
	StateWrongDirectory = define("STATE_WRONG_DIRECTORY", KindContent,
		"The relative state directory is missing or has no state, but it exists next to the configuration file. A relative path starts at the working directory.",
		"Run the command from the configuration file's directory, or set `meta.file.directory` to an absolute path.")
)
