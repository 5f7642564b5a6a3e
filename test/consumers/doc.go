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
package consumers
