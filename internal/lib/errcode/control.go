package errcode

// Codes of the admin server and of live control.
var (
	AdminUnauthorized = defineStandard("ADMIN_UNAUTHORIZED", OnlyDelays,
		"The request has no admin token, or the wrong one.",
		"Send the header `Authorization: Bearer TOKEN`, or set `BINLOGMQ_ADMIN_TOKEN` for a command.")
	AdminTokenRequired = define("ADMIN_TOKEN_REQUIRED", OnlyDelays,
		"The admin listener has no token, so it serves only probes and metrics.",
		"Set `admin.token_file`, and restart.")
	AdminReadOnly = defineStandard("ADMIN_READ_ONLY", OnlyDelays,
		"The admin server is read-only.",
		"Remove `admin.read_only`, and restart.")
	ControlRestartRequired = defineStandard("CONTROL_RESTART_REQUIRED", OnlyDelays,
		"A reload would change a setting that only a restart can apply. Nothing was changed.",
		"Restart binlogmq, or revert that change.")
	ControlCheckFailed = define("CONTROL_CHECK_FAILED", OnlyDelays,
		"A source or broker rejected the settings of a reload, or is unreachable. Nothing was changed.",
		"If the problem is temporary, use `binlogmq reload --force`.")
	ControlRewindActive = define("CONTROL_REWIND_ACTIVE", OnlyDelays,
		"The change is not possible while a sink is rewinding.",
		"Wait, or run `binlogmq sink rewind --cancel`.")
	ControlRewindInvalid = define("CONTROL_REWIND_INVALID", OnlyDelays,
		"A rewind must start before the sink's saved position, or there is nothing to rewind or cancel.", "")
	ControlChoiceInvalid = define("CONTROL_CHOICE_INVALID", OnlyDelays,
		"The choice does not apply, or the stop has changed.",
		"Run `binlogmq recover` again.")
	ControlOtherState = defineStandard("CONTROL_OTHER_STATE", OnlyDelays,
		"The process at `admin.listen` belongs to another deployment.",
		"Pass that process's configuration with `-c`, or give this one another `admin.listen`.")
	ControlConfigOutdated = defineStandard("CONTROL_CONFIG_OUTDATED", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"This node's file is [outdated](../guide/deployment.md#outdated-nodes).",
		"Update its configuration file; to return to the older settings, run: `binlogmq reload --force`.")
)
