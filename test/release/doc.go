// Package release tests the two compatibility promises against every commit in
// releases.txt: programs written for a release keep working, and state written
// by a release resumes with nothing lost or duplicated.
//
// TestBehavior runs one scenario with each release and with the current binary, and
// compares what a script or a consumer would see. To add a case, add a line to a table
// in one of the behavior_*_test.go files; it needs no expected result. A difference fails
// the test unless testdata/differences.yaml lists it, and so does an entry that no longer
// occurs. The flag -observations logs everything that is compared.
//
// To add a release, append its commit to releases.txt, list its new commands and
// flags in testdata/COMMIT/commands.txt, and add its formats to TestStoredFormats.
package release
