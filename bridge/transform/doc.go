// Package transform implements a sink's rules: row filters, routes, column
// rules, partitioning and outbox tables. It also has a destination's column rules.
//
// [Compile] checks the rules once. The resulting [Program] binds them to each
// version of a table, so that rows need no name lookups. Everything except a
// [Buffer] is immutable and safe for concurrent use. Results depend only on the
// rules and the row, because a replay must reproduce them.
//
// Column rules also apply to a table's aliases: its earlier names, its originals, and the
// later names of both. Aliases are computed when rules are bound, so statements that
// follow a row in a backlog protect it too. Exclusions and filters follow only a table's
// origins; see heldback.go. The other rules use a column's aliases only if the table lacks the
// configured name; see [FollowColumn].
//
// Renamed and computed columns are part of a [Projection], so codecs know nothing of them; see published.go.
package transform
