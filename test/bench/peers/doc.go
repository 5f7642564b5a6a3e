// Package peers compares binlogmq with Maxwell, Debezium, Canal, the mysql client and
// its own last release, on the same data and broker. Run it with make bench-peers.
// It prints figures and goals, and asserts no timings. Package bench lists the settings.
//
// # Scenarios
//
//   - backlog, backlog_pulsar: a million inserts, 200,000 updates and 50,000 deletes of 12 mixed columns,
//     in transactions of 1 to 200 rows.
//   - single: 500,000 transactions of one insert.
//   - snapshot: the backlog's table of 950,000 rows, idle. The mode select only reads it.
//     Other modes add 500 updates per second, or have no GTIDs.
//   - tables: a snapshot of 1,000 tables of ten rows, without GTIDs.
//   - steady: 500 transactions of four rows per second. The mode equal_latency shortens
//     linger until the median latency is at most Maxwell's.
//   - steady_200, steady_pulsar: the same load, to 200 partitions or to Pulsar.
package peers
