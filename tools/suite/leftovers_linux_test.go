package main

import (
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// abandoningTest starts processes, which write their IDs to files, and then times out.
const abandoningTest = `package sample
import ("os"; "os/exec"; "testing"; "time")
func TestMain(m *testing.M) {
	for name, prefix := range map[string]string{"child": "env -i", "private": "setsid", "shared": "` + sharedServer + ` setsid"} {
		exec.Command("sh", "-c", prefix+" sh -c 'sleep 600 & echo $! >new; mv new "+name+"; wait' &").Run()
		for _, err := os.Stat(name); err != nil; _, err = os.Stat(name) { time.Sleep(time.Millisecond) }
	}
	m.Run()
}
func TestHangs(t *testing.T) { time.Sleep(time.Hour) }`

func TestTimeoutLeavesOnlySharedServers(t *testing.T) {
	enterSample(t)
	must(t, os.WriteFile("a/sample_test.go", []byte(abandoningTest), 0o644))
	var out strings.Builder
	p := part{name: "sample", parallel: 1, packages: []string{"sample/a"}}
	err := run(t.Context(), options{timeout: time.Second}, []part{p}, &out)
	if err == nil || !strings.Contains(out.String(), "test timed out") {
		t.Errorf("want a timeout, got %v:\n%s", err, &out)
	}
	for name, survives := range map[string]bool{"child": false, "private": false, "shared": true} {
		text, err := os.ReadFile("a/" + name)
		must(t, err)
		pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
		must(t, err)
		if alive := syscall.Kill(pid, syscall.SIGKILL) == nil; alive != survives {
			t.Errorf("the %s process is alive: %t", name, alive)
		}
	}
}
