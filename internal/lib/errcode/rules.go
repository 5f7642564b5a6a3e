package errcode

// Errors of a sink's column rules, routes, partitioning and filters.
var (
	SinkRuleInvalid = define("SINK_RULE_INVALID", NeedsEdit|OnlyDelays,
		"A column rule, route, partitioning rule or filter is invalid, or does not fit a table.",
		"Correct the rule at the line in the message, and run `binlogmq reload`.")
	SinkRuleUnmatched = define("SINK_RULE_UNMATCHED", KindExternal|NeedsEdit|OnlyDelays|Temporary,
		"A new rule or exclusion [matches no table](../guide/rules.md#rules-that-match-no-table), and may have been meant for a published one.",
		"Correct the name, or add the line from the message, and run `binlogmq reload`. Or wait until the rule's table exists.")
	SinkRuleEscaped = define("SINK_RULE_ESCAPED", NeedsEdit|OnlyDelays,
		"The sink has published a [copy of an excluded or filtered table](../guide/rules.md#renames-and-copies), and would hold it back or filter it.",
		"Add one of the two lines in the message, and run `binlogmq reload`. Earlier messages stay in the topic.")
	SinkTableHeldBack = define("SINK_TABLE_HELD_BACK", NeedsEdit|OnlyDelays,
		"A [held-back table](../guide/rules.md#held-back-tables) has rows, so `run --once` and `verify` fail. Nothing has stopped.",
		"Add one of the lines in the message, and run `binlogmq reload`. If the table was dropped, acknowledge its record.")
	SinkGeneratedColumn = define("SINK_GENERATED_COLUMN", NeedsEdit|OnlyDelays,
		"The sink has published a [generated column](../guide/rules.md#generated-columns) that is computed from a hidden column, and would remove it. It does not start until a rule names that column.",
		"Add one of the entries in the message to `columns`, and run `binlogmq reload`.")
	SinkColumnUndecided = define("SINK_COLUMN_UNDECIDED", NeedsEdit|OnlyDelays,
		"An [added sink](../guide/rules.md#added-sinks) would publish a column that all other sinks with that table hide. It does not start until a rule names that column.",
		"Add one of the entries in the message to the new sink's `columns`, or a mask of your own, and run `binlogmq reload`.")
	SinkTimeZoneRequired = define("SINK_TIME_ZONE_REQUIRED", NeedsEdit|OnlyDelays,
		"A new sink would publish TIMESTAMP values in UTC without a zone, although [the server is outside UTC](formats.md#servers-outside-utc).",
		"Set the sink's `time_zone` to the server's zone or to `UTC`, and run `binlogmq reload`.")
	SinkFilterFailed = define("SINK_FILTER_FAILED", NeedsEdit|OnlyDelays,
		"A filter's `where` fails on a row, for example with a division by zero.",
		"Guard the operation with `&&` and reload. Or drop the transaction with `binlogmq recover --choice skip`.")
	SinkComputeFailed = define("SINK_COMPUTE_FAILED", NeedsEdit|OnlyDelays,
		"An expression of [`compute`](../guide/rules.md#rename-or-compute-a-column) fails on a row, for example with a division by zero.",
		"Guard the operation with `? :` and reload. Or drop the transaction with `binlogmq recover --choice skip`.")
	SinkReplayConflict = define("SINK_REPLAY_CONFLICT", KindEpoch,
		"The rules changed after a crash, and the replay cannot both obey them and reproduce the earlier messages.",
		"Correct the cause in the message, or run the previous configuration until a graceful shutdown if its rules are acceptable. Otherwise [reset the sink](../guide/failures.md#reset-a-sink) with `binlogmq recover`.")
)
