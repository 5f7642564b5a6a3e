package errcode

// Codes of the verify command.
var (
	MirrorTopicSettings = define("MIRROR_TOPIC_SETTINGS", OnlyDelays,
		"Existing topics of a mirror lack settings that it gives its new ones, such as compaction. This is a warning, and the sink keeps running.",
		"Run the [commands](../guide/mirrors.md#existing-topics) that `check`, `reload` and `status` print.")
	VerifyNotComparable = define("VERIFY_NOT_COMPARABLE", OnlyDelays,
		"The topic does not hold the state of the table's rows: they have no unique message key, they are outbox events, or the sink drops some changes.",
		"Leave the table or sink out with `--tables` or `--sink`, or change the setting in the message.")
	VerifySinkBehind = define("VERIFY_SINK_BEHIND", OnlyDelays,
		"The sink has not published the changes or repairs that `verify` waits for.",
		"Start binlogmq or resume the sink, and check `binlogmq status`. If the sink is only lagging, raise `--wait`.")
	VerifySettingsDiffer = defineStandard("VERIFY_SETTINGS_DIFFER", OnlyDelays,
		"The sink publishes with other output settings than those in the configuration file.",
		"Use the file that binlogmq runs with, or apply this one with: `binlogmq reload`.")
	VerifyTopicUnreadable = defineStandard("VERIFY_TOPIC_UNREADABLE", OnlyDelays,
		"`verify` cannot read a topic or the schemas of its messages.",
		"Check the connection, and the sink's permission to read. That is READ in Kafka and `consume` in Pulsar. Any schema registry must be reachable too.")
	VerifyTempFile = defineStandard("VERIFY_TEMP_FILE", OnlyDelays,
		"`verify` cannot write or read its temporary files.",
		"Set `TMPDIR` to a writable directory with free space.")
)
