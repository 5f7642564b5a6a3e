// Package release tests the compatibility promises in CONTRIBUTING.md. A program that follows the
// last release's user docs keeps working, and state from every commit in releases.txt resumes
// with nothing lost or duplicated.
//
// TestBehavior runs one scenario with the last release and with the current binary, and
// compares what a script or a consumer would see. To add a case, add a line to a table
// in one of the behavior_*_test.go files; it needs no expected result. A difference fails
// the test unless testdata/differences.yaml lists it, and so does an entry that no longer
// occurs. The flag -observations logs everything that is compared.
//
// The quick tier upgrades from the last release, and TestUpgrade also from the first. The
// tests can save a release's state for package fixtures, which checks the others without servers.
//
// The last release's keys, documented commands and flags, routes and metrics must still exist, and
// a program with its documented Go names must compile. TestBehavior compares messages in every
// codec but Avro, filters, repairs, exit codes, JSON output, and the files of init and migrate.
//
// In a live upgrade, the files that init wrote must resume without an edit, a new epoch or a
// comparison. The full tier upgrades from each release, and also kills the upgrade at each step of
// splitting a large state. The tests need the git history.
//
// # Adding a release
//
// Do this right after the release, before other changes. The fixture tests must still compile
// with its source.
//
//  1. Append its commit to releases.txt, and make it the Baseline of test/bench/verdict.
//  2. Remove the entries of testdata/differences.yaml.
//  3. Add the Go names that its user docs introduce to testdata/documented.
//  4. For each of its new formats in docs/internals/formats.md, add a TestUpgrade... that calls
//     requireWritten. A new kind of document also needs a fixtures_test.go in its package.
//  5. Run test/fixtures/testdata/make.sh, and commit the new directory. The release's binary
//     writes the fixtures, and its source records the expected results.
//
// Never write a fixture again. If you must add one, build the old release with the Go version of
// its go.mod, because JSON and compressed bytes depend on that version.
package release
