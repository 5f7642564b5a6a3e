// Command mutation removes invariant guards from a copy of the tree, one at a
// time, and checks that the tests fail. Run it with "make mutants" or:
//
//	go run ./tools/mutation [-run REGEXP] [-list]
//
// It prints a Markdown table row with the failing tests of each mutant. It
// exits with 1 if a mutant survives or does not compile, or if its guard or its
// tests are not found, which means that the list is out of date.
//
// Mutants have no paths, so code can move. Each names a declaration, such as
// "bridge.batchTracker.done", and quotes some tokens in it. Layout and comments do not
// count. The declaration may also change either its name or its package. Tests
// are found by their package's name and the pattern of -run.
package main
