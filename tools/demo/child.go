package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// child is the running binlogmq.
type child struct {
	binary, dir string

	cmd  *exec.Cmd
	done chan struct{} // closed when it has ended
	err  error         // why, set before done is closed
}

func start(s settings, dir, binary string) (*child, error) {
	text, err := s.config()
	if err != nil {
		return nil, err
	}
	file := filepath.Join(dir, "config.yaml")
	if err := os.WriteFile(file, text, 0o644); err != nil {
		return nil, err
	}
	fmt.Printf("demo: %s run -c %s with this configuration:\n\n%s\n", binary, file, text)
	c := &child{binary: binary, dir: dir}
	return c, c.launch()
}

func (c *child) logFile() string { return filepath.Join(c.dir, "binlogmq.log") }

// command returns a command of binlogmq with the demo's configuration.
func (c *child) command(args ...string) *exec.Cmd {
	return exec.Command(c.binary, append(args, "-c", filepath.Join(c.dir, "config.yaml"))...)
}

func (c *child) launch() error {
	out, err := os.OpenFile(c.logFile(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer out.Close()
	cmd := c.command("run")
	cmd.Stdout = out
	cmd.Stderr = out
	// In its own process group, it misses the terminal's Ctrl-C. The demo stops it after the last message.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	c.cmd = cmd
	c.done = make(chan struct{})
	go func() {
		c.err = cmd.Wait()
		close(c.done)
	}()
	return os.WriteFile(filepath.Join(c.dir, "binlogmq.pid"), fmt.Append(nil, cmd.Process.Pid), 0o644)
}

// crash kills binlogmq and starts it again.
func (c *child) crash() error {
	fmt.Println("demo: killing binlogmq with SIGKILL in the middle of the workload, and starting it again.")
	c.kill()
	return c.launch()
}

func (c *child) awaitReady(ctx context.Context, address string) error {
	deadline := time.Now().Add(startTimeout)
	for {
		if answer, err := http.Get("http://" + address + "/readyz"); err == nil {
			answer.Body.Close()
			if answer.StatusCode == http.StatusOK {
				return nil
			}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-c.done:
			c.printLog()
			return fmt.Errorf("binlogmq did not start: %w", c.err)
		case <-time.After(50 * time.Millisecond):
		}
		if time.Now().After(deadline) {
			c.printLog()
			return fmt.Errorf("binlogmq is not ready after %v", startTimeout)
		}
	}
}

// stop shuts binlogmq down gracefully and reports any other exit as an error.
func (c *child) stop() error {
	_ = c.cmd.Process.Signal(syscall.SIGTERM) // if it already exited, c.err reports that
	select {
	case <-c.done:
		if c.err != nil {
			return fmt.Errorf("binlogmq: %w", c.err)
		}
		return nil
	case <-time.After(stopTimeout):
		return fmt.Errorf("binlogmq did not stop within %v", stopTimeout)
	}
}

// kill sends SIGKILL and waits for the exit.
func (c *child) kill() {
	_ = c.cmd.Process.Kill() // it may have ended
	<-c.done
}

func (c *child) printLog() {
	text, err := os.ReadFile(c.logFile())
	if err != nil {
		return
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	fmt.Fprintf(os.Stderr, "demo: last lines of the binlogmq log:\n%s\n", strings.Join(lines[max(0, len(lines)-20):], "\n"))
}
