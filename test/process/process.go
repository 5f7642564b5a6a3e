package process

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/sink/kafka"
	"github.com/binlogmq/binlogmq/test/bench/verdict"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/lockedbuf"
)

// Binary returns the path of the program, built with the race detector if the
// tests are. BINLOGMQ_TEST_BINARY overrides it.
func Binary(t testing.TB) string {
	t.Helper()
	if p := os.Getenv("BINLOGMQ_TEST_BINARY"); p != "" {
		return p
	}
	return testenv.Binary(t, testenv.RaceFlags()...)
}

// FreeAddress returns an address of [testenv.FreeAddresses].
func FreeAddress(t testing.TB) string {
	t.Helper()
	return testenv.FreeAddresses(t, 1)[0]
}

// Child is a running program.
type Child struct {
	t     testing.TB
	cmd   *exec.Cmd
	admin string
	log   *lockedbuf.Buffer
	done  chan struct{}
	err   error

	configFile, adminKeys string
	token                 string // of the admin listener at the start; may be empty
	tempDir               string // removed when the program ends; may be empty
	omitsOnFailure        bool   // the binary may not know on_failure, and exits by default
}

// Options change how a program is started.
type Options struct {
	Binary  string   // overrides the executable built by the Binary function
	Dir     string   // the working directory; the test's by default
	Env     []string // additional environment variables, as NAME=VALUE
	LogFile string   // append output to this file instead of printing it when the test fails
	Stdout  *os.File // receives standard output, which otherwise joins the log
	Admin   string   // more keys of the admin section, in YAML flow style
	NoToken bool     // omit the admin token, which is [Token] unless Admin has one
}

// Start runs the program with the configuration text, to which the admin address and
// token are added. It is killed at the test's end if it still runs.
func Start(t testing.TB, config string) *Child {
	t.Helper()
	return StartWith(t, config, Options{})
}

// StartWith is Start with options.
func StartWith(t testing.TB, config string, o Options) *Child {
	t.Helper()
	dir := t.TempDir()
	addr := testenv.AddressesFor(t, dir, 1)[0]
	c := &Child{t: t, admin: addr, configFile: filepath.Join(dir, "config.yaml"), adminKeys: o.Admin, tempDir: dir}
	if !o.NoToken && !strings.Contains(o.Admin, "token") {
		c.adminKeys = "token: " + Token + ", " + o.Admin
	}
	c.omitsOnFailure = o.Binary != "" && o.Binary != Binary(t) && !strings.Contains(o.Binary, verdict.Baseline)
	c.WriteConfig(config)
	return c.start(o)
}

// StartFile runs the program with an existing configuration file, such as one from
// init. The file's admin listener must be at adminAddress.
func StartFile(t testing.TB, path, adminAddress string, o Options) *Child {
	t.Helper()
	c := &Child{t: t, admin: adminAddress, configFile: path}
	return c.start(o)
}

func (c *Child) start(o Options) *Child {
	t := c.t
	t.Helper()
	bin := o.Binary
	if bin == "" {
		bin = Binary(t)
	}
	c.token = configuredToken(c.configFile, o.Dir)
	if c.token == Token {
		listeners.Store(c.admin, c)
	}
	c.log, c.done = &lockedbuf.Buffer{}, make(chan struct{})
	c.cmd = exec.Command(bin, "run", "-c", c.configFile)
	c.cmd.Dir = o.Dir
	c.cmd.Stdout, c.cmd.Stderr = c.log, c.log
	if o.LogFile != "" {
		f, err := os.OpenFile(o.LogFile, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { f.Close() })
		out := io.MultiWriter(c.log, f)
		c.cmd.Stdout, c.cmd.Stderr = out, out
	}
	if o.Stdout != nil {
		c.cmd.Stdout = o.Stdout
	}
	c.cmd.Env = append(append(os.Environ(), "GORACE="+testenv.RaceOptions()), o.Env...)
	if err := c.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		c.err = c.cmd.Wait()
		listeners.CompareAndDelete(c.admin, c)
		_ = os.RemoveAll(c.tempDir) // with which the address is given back: a long run starts thousands
		close(c.done)
	}()
	t.Cleanup(func() {
		_ = c.cmd.Process.Kill() // it may have ended
		<-c.done
		if t.Failed() && o.LogFile == "" {
			t.Logf("the program printed:\n%s", tail(c.log.String(), 8000))
		}
		if strings.Contains(c.log.String(), "DATA RACE") {
			t.Errorf("data race:\n%s", tail(c.log.String(), 20000))
		}
	})
	// Before its first line the program handles no signals.
	for c.log.String() == "" {
		select {
		case <-c.done:
			return c
		case <-time.After(time.Millisecond):
		}
	}
	return c
}

// ConfigFile returns the path of the configuration, which exists until the program ends.
func (c *Child) ConfigFile() string { return c.configFile }

// WriteConfig replaces the configuration file and keeps its admin section. Without
// on_failure, the program exits after a failure, as it would without that section.
func (c *Child) WriteConfig(config string) {
	c.t.Helper()
	if !c.omitsOnFailure && !strings.Contains(config, "on_failure:") {
		config += "\non_failure: exit"
	}
	if err := os.WriteFile(c.configFile, fmt.Appendf(nil, "%s\nadmin: { listen: %q, %s }\n", config, c.admin, c.adminKeys), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

func tail(s string, n int) string {
	if len(s) > n {
		return "... " + s[len(s)-n:]
	}
	return s
}

// Log returns what the program has printed so far.
func (c *Child) Log() string { return c.log.String() }

// Ousted reports whether the program exited because another process took over a
// sink. A process frozen during startup can do that when it resumes, because it
// then appears to be the newer one.
func (c *Child) Ousted() bool {
	select {
	case <-c.done:
		return strings.Contains(c.log.String(), kafka.ErrFencedOut.Error())
	default:
		return false
	}
}

// Admin returns the address of health and metrics.
func (c *Child) Admin() string { return c.admin }

// PID returns the process id.
func (c *Child) PID() int { return c.cmd.Process.Pid }

// Ended is closed when the program has ended.
func (c *Child) Ended() <-chan struct{} { return c.done }

// Signal sends a signal. A program that has ended gets none.
func (c *Child) Signal(s os.Signal) {
	c.t.Helper()
	if err := c.cmd.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		c.t.Fatal(err)
	}
}

// Stop requests a graceful shutdown and fails the test unless the exit code is
// 0.
func (c *Child) Stop() {
	c.t.Helper()
	c.Signal(syscall.SIGTERM)
	if code := c.Wait(3 * time.Minute); code != 0 {
		c.t.Fatalf("exit code %d after SIGTERM", code)
	}
}

// Kill sends SIGKILL and waits for the end.
func (c *Child) Kill() {
	c.t.Helper()
	c.Signal(syscall.SIGKILL)
	c.Wait(3 * time.Minute)
}

// Wait returns the exit code, -1 after a signal.
func (c *Child) Wait(atMost time.Duration) int {
	c.t.Helper()
	select {
	case <-c.done:
	case <-time.After(atMost):
		c.Signal(syscall.SIGQUIT) // prints the goroutines
		<-c.done
		c.t.Fatalf("the program did not end within %v", atMost)
	}
	if exit, ok := errors.AsType[*exec.ExitError](c.err); ok {
		return exit.ExitCode()
	}
	if c.err != nil {
		c.t.Fatal(c.err)
	}
	return 0
}

// Report queries /healthz. ok reports whether the program responded.
func (c *Child) Report() (r admin.Report, ok bool) {
	select {
	case <-c.done: // its address may be another one's by now
		return r, false
	default:
	}
	resp, err := c.Client(5 * time.Second).Get("http://" + c.admin + "/healthz")
	if err != nil {
		return r, false
	}
	defer resp.Body.Close()
	return r, json.NewDecoder(resp.Body).Decode(&r) == nil
}
