package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"
)

// test runs the part's packages, and passes each line of their events to record.
func (p part) test(ctx context.Context, o options, record func(line []byte)) error {
	if len(p.packages) == 0 {
		return nil
	}
	cmd, err := p.command(ctx, o)
	if err != nil {
		return err
	}
	err = stream(cmd, func(line []byte) {
		if ctx.Err() == nil { // the failures that an interruption causes are no results
			record(line)
		}
	})
	if p.servers != "" {
		down := exec.Command("testenv/servers.sh", "down")
		down.Env = cmd.Env
		down.Stderr = os.Stderr
		err = errors.Join(err, down.Run())
	}
	if err := errors.Join(context.Cause(ctx), err); err != nil {
		return fmt.Errorf("part %s: %w", p.name, err)
	}
	return nil
}

func (p part) command(ctx context.Context, o options) (*exec.Cmd, error) {
	suppressions, err := filepath.Abs("test/testenv/race.suppressions")
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	args := []string{"test", "-json", "-vet=off", "-ldflags=-w", "-tags=integration", "-count=1", "-timeout", o.timeout.String(), "-p", fmt.Sprint(p.parallel)}
	args = append(args, "-exec", `"`+self+`" `+superviseArgument)
	cmd := exec.CommandContext(ctx, "go", slices.Concat(args, p.flags, p.packages)...)
	cmd.Stderr = os.Stderr
	// By default the race detector delays every exit by one second.
	cmd.Env = append(os.Environ(), "GORACE=atexit_sleep_ms=0 suppressions="+suppressions)
	cmd.Env = append(cmd.Env, p.env...)
	if !slices.Contains(p.flags, "-race") {
		cmd.Env = append(cmd.Env, "CGO_ENABLED=0") // like a release, whose compiled packages it then shares
	}
	if o.full {
		cmd.Env = append(cmd.Env, "BINLOGMQ_TEST_FULL=1")
	}
	if p.servers != "" {
		cmd.Env = append(cmd.Env, "BINLOGMQ_TESTENV_DIR="+p.servers)
	}
	// In a process group of their own, the tests get Ctrl-C only after ctx has ended.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	cmd.WaitDelay = 30 * time.Second
	return cmd, nil
}

// stream runs a command and calls each with every line of its output.
func stream(cmd *exec.Cmd, each func(line []byte)) error {
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	lines := bufio.NewReader(out)
	for {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			return cmd.Wait()
		}
		each(line)
	}
}
