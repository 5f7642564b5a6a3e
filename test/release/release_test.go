//go:build integration

package release

import (
	"bytes"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/bench/verdict"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const repository = "../.."

// The commits of releases.txt.
const (
	release01 = testenv.FirstRelease // has no live control, no admin token and no state in MySQL
	release02 = "fc42e70"
	release03 = "d17cdc88"
	release04 = "e99c10d3"
	release05 = "a0339403"
	release06 = "a501a556"
	release07 = "85b61ea0"
	release08 = "787a52b4"
	release09 = "c59c06bf"
	release10 = "ba34538f"
)

// release is a checkout of a released commit.
type release struct{ commit, dir, binary string }

// since reports whether r has the features of a release.
func (r release) since(t *testing.T, commit string) bool {
	return slices.Contains(releasesSince(t, commit), r.commit)
}

// options start the release with a configuration that it accepts.
func (r release) options() process.Options {
	return process.Options{Binary: r.binary, NoToken: r.commit == release01}
}

// lastRelease returns the baseline for behavior and for rolling upgrades.
func lastRelease(t *testing.T) release {
	if all := readLines(t, "releases.txt"); all[len(all)-1] != verdict.Baseline {
		t.Fatalf("releases.txt does not end with verdict.Baseline, which is %s", verdict.Baseline)
	}
	return checkout(t, verdict.Baseline)
}

// forReleasesSince runs f as a subtest for a release and each later one. The quick tier
// has only the last, and leaves the state of the others to package fixtures.
func forReleasesSince(t *testing.T, first string, f func(*testing.T, release)) {
	forReleases(t, testenv.ByTier([]string{verdict.Baseline}, releasesSince(t, first)), f)
}

func forReleases(t *testing.T, commits []string, f func(*testing.T, release)) {
	for _, commit := range commits {
		t.Run(commit, func(t *testing.T) { f(t, checkout(t, commit)) })
	}
}

func releasesSince(t *testing.T, first string) []string {
	all := readLines(t, "releases.txt")
	return all[slices.Index(all, first):]
}

func checkout(t *testing.T, commit string) release {
	t.Helper()
	dir, binary := testenv.Release(t, commit)
	return release{commit, dir, binary}
}

// output runs a command in dir and returns its standard output.
func output(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s%s", name, args, err, out, &stderr)
	}
	return string(out)
}

func readLines(t *testing.T, path string) []string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}
