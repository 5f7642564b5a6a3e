package errcode

// Codes of the configuration file.
var (
	ConfigUnreadable = defineStandard("CONFIG_UNREADABLE", OnlyDelays|ConcernsNode,
		"The configuration file cannot be read.",
		"Pass its path with `--config` (`-c`), or create one with: `binlogmq init`.")
	ConfigSyntax = define("CONFIG_SYNTAX", OnlyDelays|ConcernsNode,
		"The configuration file is not valid YAML.",
		"Indent with spaces. Quote values that start with `*`, `!`, `&`, `@` or `{`.")
	ConfigUnknownKey = define("CONFIG_UNKNOWN_KEY", OnlyDelays|ConcernsNode,
		"A key does not exist at this level.",
		"Check its spelling and indentation.")
	ConfigInvalid = define("CONFIG_INVALID", OnlyDelays|ConcernsNode,
		"A value is missing, ambiguous, out of range or in conflict with another value.", "")
	ConfigTablesRequired = define("CONFIG_TABLES_REQUIRED", KindExternal|NeedsEdit|OnlyDelays|ConcernsNode|Temporary,
		"A pipeline includes all tables [by omission](configuration.md#table-patterns), but its account may not read all.",
		"List what to publish in `tables`.")
	ConfigVariableUnset = define("CONFIG_VARIABLE_UNSET", OnlyDelays|ConcernsNode,
		"The file refers to an environment variable that is not set.",
		"Write `$$` for a literal `$`.")
	ConfigTooLarge = define("CONFIG_TOO_LARGE", OnlyDelays|ConcernsNode,
		"YAML aliases or merge keys refer to themselves, or the file exceeds the [limits](configuration.md#size-limits).", "")
	ConfigFileTooLarge = define("CONFIG_FILE_TOO_LARGE", OnlyDelays|ConcernsNode,
		"A file or standard input exceeds its [limit](configuration.md#size-limits).", "")
	ConfigSecretFile = define("CONFIG_SECRET_FILE", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"A password, token or credentials file is unreadable, empty or malformed.", "")
	ConfigOAuth = define("CONFIG_OAUTH_FAILED", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The OAuth server is unreachable or did not issue a token.", "")
	ConfigAWSCredentials = define("CONFIG_AWS_CREDENTIALS", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"No AWS region or credentials were found to sign an IAM token.",
		"Set `aws_iam.region`, and provide credentials.")
	ConfigTLSFile = define("CONFIG_TLS_FILE", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"A certificate or private key cannot be loaded.",
		"Use readable, unencrypted PEM files.")
)
