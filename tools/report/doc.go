// Report summarizes the output of "go test -json" from standard input. It prints
// one line per package and the output of each failed test. It ends with the
// slowest tests, a digest of failures and data races, and the totals.
//
// It exits with 1 if a test failed or was skipped, or if no test ran. Tests that
// testenv.FullOnly assigns to the full tier are only counted.
package main
