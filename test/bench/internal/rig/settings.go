//go:build bench

package rig

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

// Settings from the environment.
var (
	Rows    = envInt("BINLOGMQ_BENCH_ROWS", 1_000_000)
	Rounds  = envInt("BINLOGMQ_BENCH_ROUNDS", 3)
	Seconds = envInt("BINLOGMQ_BENCH_SECONDS", 30)
	Modes   = regexp.MustCompile(os.Getenv("BINLOGMQ_BENCH_MODES"))
	Profile = os.Getenv("BINLOGMQ_BENCH_PROFILE") == "1"
	Out     = cmp.Or(os.Getenv("BINLOGMQ_BENCH_OUT"), filepath.Join(testenv.Root(), "bin", "bench"))
)

func envInt(name string, fallback int) int {
	if n, err := strconv.Atoi(os.Getenv(name)); err == nil && n > 0 {
		return n
	}
	return fallback
}

// Check ends the test if err is not nil.
func Check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Output runs a command in the repository and returns its trimmed output.
func Output(t testing.TB, name string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Stderr = testenv.Root(), &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", name, err, &stderr)
	}
	return strings.TrimSpace(string(out))
}
