package errcode

// Errors of outbox tables and of a destination's column rules.
var (
	SinkOutboxRow = define("SINK_OUTBOX_ROW", NeedsEdit|OnlyDelays,
		"An outbox row names no valid topic or partition, needs more topics than `max_topics`, or was updated under `on_update: stop`.",
		"Change the outbox setting that the message names, then reload. Or drop the transaction with `binlogmq recover --choice skip`. `on_bad_row: divert` keeps such rows in the table's own topic.")
	SourceColumnRule = define("SOURCE_COLUMN_RULE", NeedsEdit|OnlyDelays,
		"A pipeline's `columns` rule names an unknown column or removes a key column, also of a table that inherits the rule.",
		"Correct the rule, and run `binlogmq reload`. If only some rows have the column, set `if_exists: true`.")
)
