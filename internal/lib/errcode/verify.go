package errcode

// Codes of the verify command.
var (
	MirrorTopicSettings = define("MIRROR_TOPIC_SETTINGS", OnlyDelays,
		"A warning: [existing topics](../guide/mirrors.md#existing-topics) of a mirror lack settings such as compaction.",
		"Run the commands that `check` prints.")
	VerifyNotComparable = define("VERIFY_NOT_COMPARABLE", OnlyDelays,
		"The topic does not hold the state of the table's rows: they have no unique message key, they are outbox events, or the sink drops some changes.",
		"Leave it out with `--tables` or `--sink`.")
	VerifySinkBehind = define("VERIFY_SINK_BEHIND", OnlyDelays,
		"The sink has not published the changes or repairs that `verify` waits for.",
		"Check `binlogmq status`, or raise `--wait`.")
	VerifySettingsDiffer = defineStandard("VERIFY_SETTINGS_DIFFER", OnlyDelays,
		"The sink publishes with other output settings than those in the configuration file.",
		"Use the file that binlogmq runs with, or apply this one with: `binlogmq reload`.")
	VerifyTopicUnreadable = defineStandard("VERIFY_TOPIC_UNREADABLE", OnlyDelays,
		"`verify` cannot read a topic or the schemas of its messages.",
		"Check the connection, and the sink's permission to read. Any schema registry must be reachable too.")
	VerifyTempFile = defineStandard("VERIFY_TEMP_FILE", OnlyDelays,
		"`verify` cannot write or read its temporary files.",
		"Set `TMPDIR` to a writable directory with free space.")
)
