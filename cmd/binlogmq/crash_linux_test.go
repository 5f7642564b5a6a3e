package main

import (
	"bytes"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
)

const crashVariable = "BINLOGMQ_TEST_CRASH"

// crashes are keyed by the text that the runtime prints.
var crashes = map[string]func(){
	"panic: bug":        func() { panic("bug") },
	"fatal error: sync": func() { new(sync.Mutex).Unlock() },
	outOfMemory():       exhaustMemory,
}

func outOfMemory() string {
	if build, ok := debug.ReadBuildInfo(); ok && slices.Contains(build.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		return "too many address space collisions"
	}
	return "out of memory"
}

// exhaustMemory leaves room for new threads, whose failure would be a different crash.
func exhaustMemory() {
	statm, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		panic(err)
	}
	pages, err := strconv.ParseUint(strings.Fields(string(statm))[0], 10, 64)
	if err != nil {
		panic(err)
	}
	limit := pages*uint64(os.Getpagesize()) + 1<<30
	if err := syscall.Setrlimit(syscall.RLIMIT_AS, &syscall.Rlimit{Cur: limit, Max: limit}); err != nil {
		panic(err)
	}
	runtime.KeepAlive(make([]byte, 2<<30))
}

// TestMain runs the program instead of the tests in a child process, which
// crashes when it receives SIGUSR1.
func TestMain(m *testing.M) {
	crash := crashes[os.Getenv(crashVariable)]
	if crash == nil {
		os.Exit(m.Run())
	}
	trigger := make(chan os.Signal, 1)
	signal.Notify(trigger, syscall.SIGUSR1)
	go func() {
		<-trigger
		crash()
	}()
	main()
}

func TestCrashEndsWithSignalAndNoCoreDump(t *testing.T) {
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for want := range crashes {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			// The program waits at the first question of init.
			cmd := exec.CommandContext(t.Context(), "sh", "-c", `ulimit -c "$(ulimit -Hc)" && exec "$0" init`, program)
			var stderr bytes.Buffer
			cmd.Dir, cmd.Stderr, cmd.Env = t.TempDir(), &stderr, append(os.Environ(), crashVariable+"="+want, "GOTRACEBACK=")
			if _, err := cmd.StdinPipe(); err != nil {
				t.Fatal(err)
			}
			stdout, err := cmd.StdoutPipe()
			if err == nil {
				err = cmd.Start()
			}
			if err == nil {
				_, err = stdout.Read(make([]byte, 100))
			}
			if err == nil {
				err = cmd.Process.Signal(syscall.SIGUSR1)
			}
			if err != nil {
				t.Fatal(err)
			}
			err = cmd.Wait()
			status := cmd.ProcessState.Sys().(syscall.WaitStatus)
			if status.Signal() != syscall.SIGABRT || status.CoreDump() || !strings.Contains(stderr.String(), want) {
				t.Errorf("got %v, want SIGABRT without a core dump:\n%.2000s", err, &stderr)
			}
		})
	}
}
