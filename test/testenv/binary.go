package testenv

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

var raceEnabled bool // set in race.go

// RaceFlags returns the go build flag -race if the tests were built with it,
// or if BINLOGMQ_TEST_RACE asks for it in the binary alone: 1 in all packages, or their names, separated by commas.
func RaceFlags() []string {
	wanted := os.Getenv("BINLOGMQ_TEST_RACE")
	name := strings.TrimSuffix(filepath.Base(os.Args[0]), ".test")
	if raceEnabled || wanted == "1" || slices.Contains(strings.Split(wanted, ","), name) {
		return []string{"-race"}
	}
	return nil
}

// builtBinaries holds the paths that this process has brought up to date.
var builtBinaries sync.Map

// Binary builds binlogmq as make build does, with more go build flags, and returns its path.
// All test packages share the file, so go build links it only when it is stale.
func Binary(t testing.TB, flags ...string) string {
	t.Helper()
	return binary(t, "test"+strings.Join(flags, ""), flags)
}

// KillableBinary is like [Binary], but the program obeys BINLOGMQ_KILLPOINT.
func KillableBinary(t testing.TB, flags ...string) string {
	t.Helper()
	const arm = "-ldflags=-s -w -X github.com/binlogmq/binlogmq/internal/lib/killpoint.armed=1"
	return binary(t, "killable"+strings.Join(flags, ""), append(flags, arm))
}

func binary(t testing.TB, name string, flags []string) string {
	t.Helper()
	dir, err := root()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, "bin", name, "binlogmq")
	unlock, err := lock(path + ".lock")
	if err != nil {
		t.Fatal(err)
	}
	defer unlock()
	if _, ok := builtBinaries.Load(path); ok {
		return path
	}
	if out, err := goBuild(dir, path, flags...).CombinedOutput(); err != nil {
		t.Fatalf("building binlogmq: %v\n%s", err, out)
	}
	builtBinaries.Store(path, true)
	return path
}

// goBuild returns the command that builds the source in dir. Releases have no cgo, which would change
// Pebble's allocator, the zstd library and the name resolver. Only the race detector needs it.
func goBuild(dir, path string, flags ...string) *exec.Cmd {
	cgo := "CGO_ENABLED=0"
	if slices.Contains(flags, "-race") {
		cgo = "CGO_ENABLED=1"
	}
	cmd := exec.Command("go", slices.Concat([]string{"build", "-ldflags=-s -w", "-o", path}, flags, []string{"./cmd/binlogmq"})...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), cgo)
	return cmd
}
