// Package bench measures the product on real servers, and prints one line for each
// result: figure NAME VALUE UNIT. Its tests need the build tag bench, and make bench runs them
// with a program built without the race detector. They fail for a regression against the last
// release, or a broken bound on memory or counts. docs/internals/benchmarks.md has the results.
//
// # Scenarios
//
// SCENARIOS is a regular expression that selects these. Most vary the backlog: a million inserts,
// 200,000 updates and 50,000 deletes of 12 mixed columns.
//
//   - kinds: each kind of row on each interface, at two sizes. A mode is named like gbk_flat_large.
//     The tables, and the cells that cost over twice their neighbor, are saved as kinds.md.
//   - goals: CPU times beside the last release, or beside a sink without an option. They are saved as goals.md.
//   - instructions: counts under cachegrind, without the startup, for 50,000 transactions of one row and 1,000 of 100.
//     They omit the kernel, cache misses and write barriers, and include a first scan of the binlog for DDL.
//   - regression, memory, steady: CPU time, peak RSS, rate and latency, compared with the last release.
//   - commits: a semi-synchronous source, and a backlog of single rows with wait_for_commit: always.
//   - features: one sink option or safeguard each, beside a run without it.
//   - production: MySQL 8.0 defaults, TLS, 128 partitions or 200 columns.
//   - distance, compression: 10 ms round trips to the source and the broker; each compression to such a broker.
//   - pulsar: half of the backlog, with and without batching.
//   - destinations, growth: 100 destinations with 12,500 rows each; ten million inserts.
//   - state: a snapshot of 262,144 rows, with its state in ZooKeeper or in a second MySQL.
//   - tenants: the cost of saving a cursor or a DDL statement, with 300 databases of 50 tables.
//   - profile: each stage's share of a CPU profile.
//
// These scenarios of mirrors are in test/e2e/verify:
//
//   - audit, large, wide: the comparison of a million rows under updates; of ten million; a new column among 30 and 300.
//   - cascade, index: how soon a cascade of 1,000 rows arrives; the first cascade into three million rows.
//   - turnover: ten parent deletes per second for five minutes, in five million rows, and then three restarts.
//   - small_tables, small_cascades: a mirror of 200 tables of ten rows; one cascade into each.
//   - shared_topic, dropped_tenants: cascades in 200 tenants that share a topic; five of a topic's tables are dropped.
//   - many_tables: a mirror of 10,000 tables restarts, and cascades into 1,250 of them follow.
//   - idle, idle_requests: two minutes without writes, after cascades or without any.
//   - chunks: verify of 40,000 rows over 250 ms round trips.
//   - interference: the stream's latency during a comparison of ten million rows.
//
// The scenario search, in test/consumers, loads 20,000 orders into OpenSearch with the search example.
//
// # Settings
//
// These environment variables start with BINLOGMQ_BENCH_:
//
//   - ROWS scales all data sets. The default is 1000000.
//   - ROUNDS and SECONDS set the runs per mode, and the length of a steady run.
//   - TENANTS and TABLES set the sizes of shared_topic and many_tables.
//   - MODES is a regular expression that selects modes, such as maxwell or single_maxwell.
//   - DATA is an absolute directory that keeps data sets for later runs.
//   - OUT is an absolute directory for all results, instead of bin/bench.
//   - PROFILE=1 saves a CPU profile of each run to a broker and of each Go consumer, in OUT/profiles.
//
// # Measuring a change
//
//  1. Run kinds to find the worst path.
//  2. Run its mode of goals, with profiles.
//  3. Times vary too much to show a small gain, so count instructions for that.
//     Then confirm the gain with regression, where it is usually much smaller.
//
// For example:
//
//	make bench SCENARIOS=goals BINLOGMQ_BENCH_MODES=pulsar_backlog BINLOGMQ_BENCH_PROFILE=1
//
// # Other benchmarks
//
// The first command shows the encoding time that each sink rule adds. The second shows the CPU time
// and memory of verify, and fails at 256 MiB.
//
//	go test -run '^$' -bench Rules ./bridge/encode
//	BINLOGMQ_VERIFY_ROWS=10000000 go test -tags bench -run TestMemory -v -timeout 30m ./test/e2e/verify
package bench
