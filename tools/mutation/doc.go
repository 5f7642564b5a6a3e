// Command mutation removes invariant guards from a copy of the tree, one at a
// time, and checks that the tests fail. Run it with "make mutants" or:
//
//	go run ./tools/mutation [-run REGEXP] [-list]
//
// It prints a Markdown table row with the failing tests of each mutant. It
// exits with 1 if a mutant survives or does not compile, or if a guard's text
// is not found exactly once, which means that the list is out of date.
package main
