package errcode

// Codes of the configuration file.
var (
	ConfigUnreadable = defineStandard("CONFIG_UNREADABLE", OnlyDelays|ConcernsNode,
		"The configuration file cannot be read.",
		"Pass its path with `--config` (`-c`), or create one with: `binlogmq init`.")
	ConfigSyntax = define("CONFIG_SYNTAX", OnlyDelays|ConcernsNode,
		"The configuration file is not valid YAML.",
		"Check the reported line and the next one. Indent with spaces. Quote values that start with `*`, `!`, `&`, `@` or `{`, and `${NAME}` inside `{ }` or `[ ]`.")
	ConfigUnknownKey = define("CONFIG_UNKNOWN_KEY", OnlyDelays|ConcernsNode,
		"A key does not exist at this level.",
		"Correct its spelling or indentation, and put a space after the colon.")
	ConfigInvalid = define("CONFIG_INVALID", OnlyDelays|ConcernsNode,
		"A value is missing, ambiguous, out of range or in conflict with another value.",
		"Correct the reported key; see [Configuration](configuration.md).")
	ConfigTablesRequired = define("CONFIG_TABLES_REQUIRED", KindExternal|NeedsEdit|OnlyDelays|ConcernsNode|Temporary,
		"A pipeline includes all databases, or all tables of its URL's database, [by omission](configuration.md#table-patterns). Its account lacks SELECT on all of that, or may not list its grants.",
		"List what to publish, as in `tables: [shop.orders]`. To publish all, start the list with `\"shop.*\"` or `\"*.*\"`.")
	ConfigVariableUnset = define("CONFIG_VARIABLE_UNSET", OnlyDelays|ConcernsNode,
		"The file refers to an environment variable that is not set.",
		"Export the variable, or write `${NAME:-default}`. Write `$$` for a literal `$`.")
	ConfigTooLarge = define("CONFIG_TOO_LARGE", OnlyDelays|ConcernsNode,
		"YAML aliases or merge keys refer to themselves, or the file exceeds the [limits](configuration.md#size-limits).",
		"Remove circular references, use fewer nested aliases, and combine rules with table patterns.")
	ConfigFileTooLarge = define("CONFIG_FILE_TOO_LARGE", OnlyDelays|ConcernsNode,
		"A file, pipe or standard input is too large, or has too many values.",
		"Check that the path names the right file. See the [limits](configuration.md#size-limits).")
	ConfigSecretFile = define("CONFIG_SECRET_FILE", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"A password, token or credentials file is unreadable, empty or malformed.",
		"Write the secret to the file and make it readable for the user that runs binlogmq.")
	ConfigOAuth = define("CONFIG_OAUTH_FAILED", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The OAuth server is unreachable or did not issue a token. The sink retries.",
		"Check the URL, client ID, secret, scopes and audience in the `oauth` section.")
	ConfigAWSCredentials = define("CONFIG_AWS_CREDENTIALS", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"No AWS region or credentials were found to sign an IAM token.",
		"Set `aws_iam.region`, and provide credentials through the environment, a profile or the workload's role.")
	ConfigTLSFile = define("CONFIG_TLS_FILE", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"A certificate or private key cannot be loaded.",
		"Use readable, unencrypted PEM files. Relative paths start at the working directory.")
)
