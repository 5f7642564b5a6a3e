package errcode

// Errors of a sink's column rules, routes, partitioning and filters.
var (
	SinkRuleInvalid = define("SINK_RULE_INVALID", NeedsEdit|OnlyDelays,
		"A rule is invalid, or does not fit a table.", "")
	SinkRuleUnmatched = define("SINK_RULE_UNMATCHED", KindExternal|NeedsEdit|OnlyDelays|Temporary,
		"A new rule or exclusion [matches no table](../guide/rules.md#rules-that-match-no-table), and may have been meant for a published one.", "")
	SinkRuleEscaped = define("SINK_RULE_ESCAPED", NeedsEdit|OnlyDelays,
		"Consumers already receive a [copy of an excluded or filtered table](../guide/rules.md#renames-and-copies).",
		"Choose whether that continues. Earlier messages stay in the topic.")
	SinkTableHeldBack = define("SINK_TABLE_HELD_BACK", NeedsEdit|OnlyDelays,
		"A [held-back table](../guide/rules.md#held-back-tables) has rows, so `run --once` and `verify` fail. Nothing has stopped.",
		"If the table was dropped, acknowledge its record.")
	SinkGeneratedColumn = define("SINK_GENERATED_COLUMN", NeedsEdit|OnlyDelays,
		"Consumers already receive this [generated column](../guide/rules.md#generated-columns), which reveals a hidden one.",
		"Choose `keep` or `exclude`.")
	SinkColumnUndecided = define("SINK_COLUMN_UNDECIDED", NeedsEdit|OnlyDelays,
		"An [added sink](../guide/rules.md#added-sinks) would publish a column that the other sinks hide.",
		"Name it in a rule.")
	SinkTimeZoneRequired = define("SINK_TIME_ZONE_REQUIRED", NeedsEdit|OnlyDelays,
		"[The server is outside UTC](formats.md#servers-outside-utc), and a new sink's TIMESTAMP values would have no zone.",
		"Set its `time_zone`.")
	SinkFilterFailed = define("SINK_FILTER_FAILED", NeedsEdit|OnlyDelays,
		"A filter's `where` fails on a row, for example with a division by zero.",
		"Guard the operation with `&&`.")
	SinkComputeFailed = define("SINK_COMPUTE_FAILED", NeedsEdit|OnlyDelays,
		"An expression of [`compute`](../guide/rules.md#rename-or-compute-a-column) fails on a row.",
		"Guard the operation with `? :`.")
	SinkReplayConflict = define("SINK_REPLAY_CONFLICT", KindEpoch,
		"You edited rules after a crash. Resending the unconfirmed messages would break the new rules.",
		"Run the previous configuration only if its rules are acceptable.")
)
