package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os/exec"
	"path"
	"slices"
	"strings"
)

// Some tests read the test files of other packages.
var (
	readEverything = []string{"test/grammar", "tools/docs", "tools/mutation", "tools/suite"}
	readsTestsOf   = map[string]string{"connector": "connector/ddl"}
)

// namesMarkdown matches a Go string that ends with the name of a Markdown file.
const namesMarkdown = "\\.md[\"`]"

// inputs divides the files of a commit by the packages whose tests they can affect.
// Each part holds the lines that git ls-tree prints, which include a hash of the content.
type inputs struct {
	module string
	shared string            // the files that may affect any package
	manual string            // Markdown
	tests  map[string]string // the _test.go files, by directory
	all    string

	readers []string // the directories whose tests read the manual
}

func readInputs(commit string) (*inputs, error) {
	module, moduleErr := output("go", "list", "-m")
	tree, treeErr := output("git", "ls-tree", "-r", "-z", commit)
	readers, readersErr := grepFiles(commit, namesMarkdown, "*_test.go")
	if err := errors.Join(moduleErr, treeErr, readersErr); err != nil {
		return nil, err
	}
	in := &inputs{module: strings.TrimSpace(module), tests: map[string]string{}, all: tree}
	for _, name := range readers {
		in.readers = append(in.readers, path.Dir(name))
	}
	var shared strings.Builder
	for line := range strings.SplitAfterSeq(tree, "\x00") {
		_, name, _ := strings.Cut(strings.TrimSuffix(line, "\x00"), "\t")
		switch {
		case strings.Contains("/"+name, "/testdata/"): // tests also read those of other packages
			shared.WriteString(line)
		case strings.HasSuffix(name, "_test.go"):
			in.tests[path.Dir(name)] += line
		case isManual(name):
			in.manual += line
		default:
			shared.WriteString(line)
		}
	}
	in.shared = shared.String()
	return in, nil
}

// isManual leaves out Markdown inside a package, which might be embedded.
func isManual(name string) bool {
	return path.Ext(name) == ".md" && (path.Dir(name) == "." || strings.HasPrefix(name, "docs/"))
}

// digest is the same for two commits only if no difference between them can affect the package's tests.
func (in *inputs) digest(pkg string) string {
	dir := path.Clean("." + strings.TrimPrefix(pkg, in.module))
	files := in.shared + in.tests[dir] + in.tests[readsTestsOf[dir]]
	if slices.Contains(readEverything, dir) {
		files = in.all
	} else if slices.Contains(in.readers, dir) {
		files += in.manual
	}
	return fmt.Sprintf("%x", sha256.Sum256([]byte(files)))
}

// grepFiles returns the files of a commit that have an expression, among those that match git's path patterns.
func grepFiles(commit, expression string, patterns ...string) (names []string, err error) {
	out, err := output("git", append([]string{"grep", "-l", "-z", "-E", "-e", expression, commit, "--"}, patterns...)...)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 1 { // no match
		return nil, nil
	}
	for name := range strings.FieldsFuncSeq(out, func(r rune) bool { return r == 0 }) {
		names = append(names, strings.TrimPrefix(name, commit+":"))
	}
	return names, err
}

// cleanCommit returns "" unless the files are exactly those of a commit.
func cleanCommit() string {
	changes, err := output("git", "status", "--porcelain")
	if err != nil || changes != "" {
		return ""
	}
	commit, _ := output("git", "rev-parse", "--verify", "HEAD")
	return strings.TrimSpace(commit)
}

func output(name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", cmd, err)
	}
	return string(out), nil
}
