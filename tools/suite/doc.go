// Suite schedules the packages of make test-integration and make test-full. It prints
// the events of "go test -json", which tools/report summarizes.
//
// The packages form parts, which parts.go lists. The parts run concurrently, each in one
// go test, and start the packages first that took longest last time.
// Once a package fails or times out, the processes that it has left are killed, except shared servers.
//
// The events of each package are saved in bin/test-results, under a digest of its inputs:
// its own _test.go files, the manual if they name a Markdown file, and every file of another kind.
// inputs.go lists the packages that also read the tests of others.
// With -resume, the full tier prints the events of packages that finished or had a failure with the
// same inputs, and runs only the others. A failure therefore stays a failure until those inputs change.
// A run without -resume, and the quick tier, never reuse a result.
//
// Four packages run at a time. In the full tier, tests wait while the machine has six private
// servers per core.
package main
