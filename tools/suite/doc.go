// Suite schedules the packages of make test-integration and make test-full. It prints
// the events of "go test -json", which tools/report summarizes.
//
// The packages form parts, which parts.go lists. The parts run concurrently, each in one
// go test, and start the packages first that took longest last time.
// Once a package fails or times out, the processes that it has left are killed, except shared servers.
//
// The events of each package are saved per commit, in bin/test-results. With -resume, the full
// tier prints those of packages that finished or had a failure, and runs only the others.
// A failure therefore stays a failure. The quick tier never reuses a result.
package main
