package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

// commitLine appends a line to a file, and returns the new commit.
func commitLine(t *testing.T, name, line string) string {
	t.Helper()
	text, _ := os.ReadFile(name) // it may be new
	must(t, os.MkdirAll(filepath.Dir(name), 0o755))
	must(t, os.WriteFile(name, append(text, "\n"+line+"\n"...), 0o644))
	commitAll(t)
	return cleanCommit()
}

func TestWhatAChangeReruns(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	enterSample(t)
	commitLine(t, "c/sample_test.go", `const page = "../README.md"`)
	all := []string{"a", "a/nested", "c", "connector", "tools/docs"}
	digests := func() (list []string) {
		in, err := readInputs(cleanCommit())
		must(t, err)
		for _, dir := range all {
			list = append(list, in.digest("sample/"+dir))
		}
		return list
	}
	expect := func(change string, before, want []string) {
		t.Helper()
		var got []string
		for i, digest := range digests() {
			if digest != before[i] {
				got = append(got, all[i])
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s reruns %v, want %v", change, got, want)
		}
	}
	for name, want := range map[string][]string{
		"a/sample_test.go":        {"a", "tools/docs"},
		"a/nested/ü b_test.go":    {"a/nested", "tools/docs"},
		"connector/ddl/a_test.go": {"connector", "tools/docs"},
		"README.md":               {"c", "tools/docs"},
		"docs/guide/failures.md":  {"c", "tools/docs"},
		"docs/chart.csv":          all,
		"a/embedded.md":           all,
		"a/testdata/advice.md":    all,
		"a/testdata/in_test.go":   all,
		"a/product.go":            all,
		"testenv/pulsar.sh":       all,
	} {
		before := digests()
		commitLine(t, name, "// changed")
		expect("a change to "+name, before, want)
		before = digests()
		must(t, os.Rename(name, filepath.Join(filepath.Dir(name), "moved"+filepath.Base(name))))
		commitAll(t)
		expect("renaming "+name, before, want)
	}
}

func TestResultsOutlastUnrelatedCommits(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	enterSample(t)
	first := cleanCommit()
	expectRun(t, fresh, "b-fails", false)

	second := commitLine(t, "a/sample_test.go", "// changed")
	expectRun(t, resumed, "second", false, "a in second", "b in b-fails", "c in b-fails", "sample/b failed in an earlier run, at "+first[:8],
		`"sample/a","Commit":"`+second, `"sample/c","Commit":"`+first)

	commitLine(t, "b/sample_test.go", "// corrected")
	expectRun(t, resumed, "third", true, "a in second", "b in third", "c in b-fails")
	expectRun(t, fresh, "nightly", true, "a in nightly", "b in nightly", "c in nightly")
}

// The suite finds the readers of the manual by their own test files.
func TestHelpersDoNotReadTheManual(t *testing.T) {
	t.Chdir("../..")
	helpers, err := grepFiles("HEAD", namesMarkdown, "test/*.go", ":!*_test.go")
	must(t, err)
	if len(helpers) > 0 {
		t.Errorf("%v name Markdown files; pass the names from the tests instead", helpers)
	}
	in, err := readInputs("HEAD")
	must(t, err)
	for _, dir := range append(readEverything, "test/e2e/manual") {
		if in.tests[dir] == "" {
			t.Errorf("%s has no tests", dir)
		}
	}
	if !slices.Contains(in.readers, "test/e2e/manual") {
		t.Errorf("the readers of the manual are only %v", in.readers)
	}
}

func TestReadersOfOtherTestsAreListed(t *testing.T) {
	t.Chdir("../..")
	readers, err := grepFiles("HEAD", `(/|\+ ?")[^" ]*\*_test\.go"`, "*_test.go")
	must(t, err)
	if len(readers) == 0 {
		t.Fatal("the search finds no test that reads other tests")
	}
	for _, name := range readers {
		if dir := filepath.Dir(name); !slices.Contains(readEverything, dir) && readsTestsOf[dir] == "" {
			t.Errorf("%s reads the tests of another package; list it in tools/suite/inputs.go", name)
		}
	}
}
