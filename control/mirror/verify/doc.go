// Package verify compares a sink's topics with their tables while writes continue, and
// repairs the differences. The verify command and auto_repair both use it.
//
// It answers three questions in turn:
//
//  1. What differs? Rows pass through the sink's encoder. They and the topic's messages are
//     reduced to digests, which an external sort brings together by key. Each difference is a
//     row to publish or a key to remove, with the facts about it.
//  2. May it be done? Package policy decides from those facts (decide.go).
//  3. What is left? Whatever is not applied becomes the [Outcome], and so the table's state.
//
// A batch waits for the sink, reads its topics, scans their tables, waits again and reads
// the messages that arrived meanwhile. Every state that the scan can have seen is then
// either a key's last earlier message or one of its later ones. A comparison has two stages:
//
//	Stage       Keys                          Keeps for each row and message  Judge
//	screening   all                           a brief of about 25 bytes       keyProof
//	inspection  the suspects of a screening,  an entry with a digest of each  keyJudge
//	            or those a cascade nominates  column, a label and an image
//
// An equal topic needs no inspection, and a table that a TRUNCATE has emptied needs no screening.
// keyJudge defines the results, and keyProof knows only its plainest cases. If very many rows differ
// in such a way, as after a new column, the inspection takes the screening's verdict and sorts nothing
// for them. A stage that does not fit on the disk takes several passes, each for a range of key digests.
//
// Seven shortcuts save work. Each falls back on the full path, and a test compares it with that.
//
//	Shortcut           Applies to                                    Falls back if
//	smallTopics        many small tables, screened in one batch      one is large, altered or suspect
//	verbatim           a mirror's rows, each digested as one text    many rows differ from their messages
//	messageVisitor     values of keys that a stage does not need     a message can affect other keys
//	suspectRows        a few suspects that each have one row         a lookup misses a row
//	confirmation       a repair that has only published some rows    one of them is not proven equal
//	confirmMessages    a repair of a cascade, or of deletes alone    a key ends with another message
//	PublishNewColumns  a mirror whose messages all lack a new value  always: a comparison follows
//
// For one key, a follower replaces both stages. It is an inspection that also lists the messages.
//
// A rehearsal (rehearse.go) compares another tool's topics with what a sink would publish. It shares
// the selection, the topic reader and the format, but has no cursor to wait for.
//
// Two files deal with a topic's past. lingering_deletes.go finds the deletes that lack their tombstones,
// and unreachable.go says when a topic without a difference may still have left rows in a consumer.
//
// Each type has one lifetime. An environment has a Verifier's connections, which its Observer shares.
// A selection has the tables and the plan from a comparison to its confirmation. A comparison is
// one read of one topic and its tables, and a decider turns it into results.
//
// Repairs are snapshot requests. The stream reads each row again, and publishes a delete only
// if the row is absent, so neither overwrites a newer change. But other rows and producers can have
// the same message key. So a guard also drops each removal whose key has got a message between
// the comparison and the repair's position in the stream. A large request of deletes is not saved, and
// the drift record leads to a new one after a crash.
//
// # Results that need care
//
// findings.go describes each reason. These rules decide the less obvious ones:
//
//   - Outside a mirror, a row without a message is unknown, unless the topic should have it and
//     retention cannot have removed it. Pulsar reports no removals, so more rows are unknown there.
//     A TRUNCATE message then counts as a delete of all earlier keys of its table.
//   - An older message still equals its row after a column is widened, or a NULL one is added.
//     The exception is debezium without schemas, where more DECIMAL or DATETIME digits change the text.
//   - A message is stale after a removed mask, a new hash secret or new options of the codec, and if
//     the registry no longer has its schema. So is a stub whose row now fits, and the last part of
//     a split row once oversize is no longer split.
//   - A lingering delete of a text key is also looked up, because a consumer's collation may equate
//     it with the key of a live row. That row is published again.
//   - One key is read from its partition only, unless a sink reset, added partitions or altered
//     key columns may have put it in others. Outside a mirror, it can be unknown where a full
//     comparison finds it missing.
//
// A rehearsal takes schemas and fields from a table's newest message. It reports a column's values
// if they have another form, or if at least half of them differ. Otherwise the rows are the old tool's faults.
//
// # Cost
//
// A comparison scans the table a second time if rows or messages are missing, or over 10,000 keys
// differ. Tables with under 2,000 rows are compared first, in groups. Temporary files take 27 bytes for
// a row or message, 35 and the key for a row to repair, and 100, 12 per column and the last value for
// a key to remove. They leave a tenth of the disk free.
//
// # Terms
//
//   - Nominee: a key that a cascade may have changed.
//   - Brief: the 25-byte summary of a row or message in a scan's first stage.
//   - Environment: the state that lasts as long as a [Verifier].
package verify
