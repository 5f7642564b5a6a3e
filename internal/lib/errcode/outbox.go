package errcode

// Errors of outbox tables and of a destination's column rules.
var (
	SinkOutboxRow = define("SINK_OUTBOX_ROW", NeedsEdit|OnlyDelays,
		"An outbox row names no valid topic or partition, needs more topics than `max_topics`, or was updated under `on_update: stop`.",
		"`on_bad_row: divert` keeps bad rows in the table's own topic.")
	SourceColumnRule = define("SOURCE_COLUMN_RULE", NeedsEdit|OnlyDelays,
		"A pipeline's `columns` rule, possibly an inherited one, names an unknown column or removes a key column.",
		"If only some rows have the column, set `if_exists: true`.")
)
