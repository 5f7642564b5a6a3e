package testenv

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/binlogmq/binlogmq/test/bench/verdict"
)

// FirstRelease is the commit of 0.1.
const FirstRelease = "899e6c0"

// OldOrLast returns the commit of an old release in the full tier, and that of the last release in the quick tier.
func OldOrLast(commit string) string {
	if runsAll() {
		return commit
	}
	return verdict.Baseline
}

// Release extracts and builds a commit once, in the user's cache directory. It returns
// the source directory and the binary. The quick tier may use only the first and the last
// release, so that it does not grow with each one.
func Release(t testing.TB, commit string) (dir, binary string) {
	t.Helper()
	if !runsAll() && commit != FirstRelease && commit != verdict.Baseline {
		t.Fatalf("the quick tier does not build %s; use testenv.OldOrLast or testenv.FullOnly", commit)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	dir = filepath.Join(cache, "binlogmq-releases", commit)
	binary = filepath.Join(dir, "binlogmq")
	unlock, err := lock(dir + ".lock")
	if err != nil {
		t.Fatal(err)
	}
	defer unlock()
	if _, err := os.Stat(binary); err == nil {
		return dir, binary
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	t.Log("building the release; a shallow clone needs git fetch --unshallow first")
	archive := filepath.Join(t.TempDir(), "release.tar")
	for _, cmd := range []*exec.Cmd{
		exec.Command("git", "-C", Root(), "archive", "-o", archive, commit),
		exec.Command("tar", "-C", dir, "-xf", archive),
		goBuild(dir, binary),
	} {
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", cmd, err, out)
		}
	}
	return dir, binary
}
