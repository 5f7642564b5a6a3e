package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

var errInterrupted = errors.New("interrupted")

// test runs go test with args, such as "-run X ./bridge".
//
// A test that times out or panics can skip its cleanup. The programs that it leaves
// would disturb later tests on the shared servers, so its process group is killed.
func test(dir, args string, timeout time.Duration) ([]byte, error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cmd := exec.CommandContext(ctx, "go", "test", "-count=1", "-failfast", "-vet=off", "-ldflags=-w", "-timeout", timeout.String())
	cmd.Args = append(cmd.Args, strings.Fields(args)...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "BINLOGMQ_TEST_ALL=1") // a skipped test kills no mutant
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 10 * time.Second
	out, err := cmd.CombinedOutput()
	if cmd.Process != nil {
		_ = cmd.Cancel() // the group is usually empty
	}
	if ctx.Err() != nil {
		return out, errInterrupted
	}
	return out, err
}

var failed = regexp.MustCompile(`(?m)^--- FAIL: (\w+)`)

// failures names the tests that failed, at most four, or how the run ended.
func failures(out []byte) string {
	var names []string
	for _, m := range failed.FindAllSubmatch(out, -1) {
		if name := string(m[1]); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	switch {
	case len(names) > 4:
		return fmt.Sprintf("%s and %d more", strings.Join(names[:4], ", "), len(names)-4)
	case len(names) > 0:
		return strings.Join(names, ", ")
	case bytes.Contains(out, []byte("test timed out")):
		return "they hang: " + running(out)
	case bytes.Contains(out, []byte("panic:")):
		return "panic in " + running(out)
	case bytes.Contains(out, []byte("fatal error:")):
		return "crash in " + running(out)
	}
	return "they end: " + strings.TrimSpace(last(out))
}

// testName matches a test in the list that a timeout prints, or in a stack trace.
var testName = regexp.MustCompile(`running tests:\s+(Test\w+)|\.(Test\w+)\(`)

// running names the test that hung or panicked.
func running(out []byte) string {
	if m := testName.FindSubmatch(out); m != nil {
		return string(m[1]) + string(m[2])
	}
	return "the package"
}

func last(out []byte) string {
	return string(out[max(0, len(out)-1500):])
}
