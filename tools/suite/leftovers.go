package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	// superviseArgument makes this program the -exec wrapper of one package's test binary.
	superviseArgument = "supervise"
	// sharedServer is in the environment of the servers that later packages use too.
	sharedServer = "BINLOGMQ_SHARED_SERVER=1"
)

// superviseIfAsked does not return in the wrapper.
func superviseIfAsked() {
	if len(os.Args) < 3 || os.Args[1] != superviseArgument {
		return
	}
	if err := supervise(exec.Command(os.Args[2], os.Args[3:]...)); err != nil {
		fmt.Fprintln(os.Stderr, "suite:", err)
		endLeftovers()
		os.Exit(1)
	}
	os.Exit(0)
}

// supervise runs a test binary, and adopts the processes that lose their parent. A test that times
// out or panics skips its cleanup, and what it leaves would slow and disturb the other packages.
// A process group would not do, because private servers have their own.
func supervise(test *exec.Cmd) error {
	test.Stdout = os.Stdout
	test.Stderr = os.Stderr
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGQUIT)
	if err := errors.Join(adoptOrphans(), test.Start()); err != nil {
		return err
	}
	go func() {
		for s := range signals {
			_ = test.Process.Signal(s) // it may have ended
		}
	}()
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, 0, nil)
		switch {
		case err != nil && !errors.Is(err, syscall.EINTR):
			return err
		case pid != test.Process.Pid: // an adopted process has ended
		case status.Signaled():
			return fmt.Errorf("the test ended with a signal: %v", status.Signal())
		case status.ExitStatus() != 0:
			return fmt.Errorf("the test exited with %d", status.ExitStatus())
		default:
			return nil
		}
	}
}

// endLeftovers kills the adopted processes. Their children are adopted in turn.
func endLeftovers() {
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); {
		left := leftovers()
		if len(left) == 0 {
			return
		}
		for _, pid := range left {
			if syscall.Kill(pid, syscall.SIGKILL) == nil {
				_, _ = syscall.Wait4(pid, nil, 0, nil) // the next round repeats an interrupted wait
			}
		}
	}
}

// leftovers lists this process's children, except those that are or may be shared servers.
func leftovers() (pids []int) {
	parent := fmt.Sprintf("\nPPid:\t%d\n", os.Getpid())
	processes, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range processes {
		status, _ := os.ReadFile(dir + "/status") // empty if it has ended
		if !strings.Contains(string(status), parent) {
			continue
		}
		environment, err := os.ReadFile(dir + "/environ")
		if err == nil && !bytes.Contains(environment, []byte(sharedServer)) {
			pid, _ := strconv.Atoi(filepath.Base(dir))
			pids = append(pids, pid)
		}
	}
	return pids
}
