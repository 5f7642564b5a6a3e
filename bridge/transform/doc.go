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
//
// # Protections without a table
//
// A column rule or condition that matches no table suspects a table with a similar name, or with all
// its columns, unless that table has its own rules for them. If grants could hide the rule's table,
// only a similar name counts. Names are similar if they differ by a plural, by separators, or by one
// typo (two from ten characters on), so log_2026 and log_2027 are not. An exclusion suspects a similar
// name, or the same table in another database if its own is not captured. See suspects.go.
//
// # Computed and generated columns
//
// Added columns follow the table's own, in the order of their entries and then by name. They are
// optional in schemas, and a replaced one is required if all its inputs are NOT NULL. A row image that
// lacks an input lacks the result too. skip_unchanged compares the inputs. A replaced foreign key
// counts as hidden, so its cascades need a comparison of the whole table.
//
// If a generated column has an input that is not a visible column, any hidden column counts as its input.
//
// # Conditions
//
// A FLOAT(M,D) has the value that SELECT shows. A year or month, such as '2026', compares with
// a date as text. A text column in another form equals no date or time, and functions see a date's text.
package transform
