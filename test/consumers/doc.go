// Package consumers runs real consumers with the recipes of docs/guide/consuming.md, and
// compares their results with SELECT. The comparison shares no code with verify.
//
// Each test gives a mirror from init the same changes; see scenario_test.go. It runs three
// copies of its consumer: one from the start, one that is paused while the broker compacts,
// and one that starts after the compaction.
//
// TestTargets runs the output of init --for and recipe, also on the tables of schema_test.go.
// TestMigrations requires that recipe --sync brings those copies through migrations, and
// TestDeployments that the guide's commands do so when they run immediately after each one.
//
// For the clients, the page's table gives a recipe's init flags and links to its section.
// The section's YAML goes into the sink, and its other code blocks and linked examples are the consumer.
// The tests replace only names and addresses.
//
// TestCache has a scenario of its own for examples/cache, which it builds and runs against Redis.
// TestSearch does the same for examples/search and OpenSearch.
//
// # Coverage
//
// make test-consumers gives the output of init --for and recipe to ClickHouse (its embedded build,
// chDB), Flink, PostgreSQL and MySQL, outside UTC. The schema has every column type and the habits
// of four frameworks. The test lists each value that differs from SELECT, with the warning that
// announced it. It also runs Spark, and the guide's clients.
//
// A mirror with three partitions gets a snapshot, updates, deletes, key changes, cascades, repairs,
// TRUNCATE, new columns and SIGKILL. One consumer runs from the start, one is paused while the
// broker compacts, and one starts after the compaction and the end of hold. Each must end equal to
// SELECT. Changed topic settings stand in for the passing of a day. Pulsar mirrors also meet
// backlog quotas.
//
// CONSUMERS=Cache runs examples/cache against Redis 8.8, through a snapshot under load, cascades,
// kills of both programs and FLUSHALL. ready must never exist while an old row is missing. It must
// expire when Redis is full or either program stops, and stay away while a topic is missing.
//
// CONSUMERS=Search runs examples/search against OpenSearch 3.5. After a random workload with ten
// SIGKILLs of each program, every document must equal the join in MySQL. The test also covers a new
// column, rebuilds and a deleted index. It logs the rows per second of each load; that of orders-3
// reads each row once.
//
// CONSUMERS=Migrations alters tables under writes, and compares a running and a new copy after
// recipe --sync. CONSUMERS=Deployments runs the guide's commands immediately after each migration,
// and compares while the mirror is frozen.
package consumers
