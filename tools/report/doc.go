// Report summarizes the output of "go test -json" from standard input. It prints
// one line per package, with the commit that tools/suite names, and the output of each failed test. It ends with the
// slowest tests, a digest of failures and data races, and the totals.
//
// A package that fails outside its tests counts as one failure: a goroutine leak,
// an exit in TestMain, a panic, a timeout, a build error or a data race.
//
// It exits with 1 after a failure or a skipped test, or if no test ran. Tests that
// testenv.FullOnly assigns to the full tier are only counted.
package main
