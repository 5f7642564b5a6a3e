//go:build bench

package rig

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/test/bench/verdict"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// Usage is what a process took to handle a whole data set, including its startup.
type Usage struct {
	Seconds float64 // of CPU time
	Bytes   int64   // of the messages that it wrote or read; 0 if there are none
}

// Version is this checkout or the last release.
type Version struct {
	Name   string
	Binary string // as for [Binlogmq]

	source    string
	built     sync.Map // a *sync.Once for each program
	tailBytes sync.Map // a *byteCounter for each data set and format
}

// Current returns this checkout.
func Current() *Version { return &Version{Name: "current", source: testenv.Root()} }

// Release returns the last release.
func Release(t *testing.T) *Version {
	source, binary := testenv.Release(t, verdict.Baseline)
	return &Version{Name: "release", Binary: binary, source: source}
}

// Executable returns the path of binlogmq.
func (v *Version) Executable(t *testing.T) string {
	if v.Binary == "" {
		return process.Binary(t)
	}
	return v.Binary
}

// program returns the path of a program in testdata, built with this version's library.
func (v *Version) program(t *testing.T, name string) string {
	path := filepath.Join(testenv.Root(), "bin", name+"-"+v.Name)
	once, _ := v.built.LoadOrStore(name, new(sync.Once))
	once.(*sync.Once).Do(func() {
		Output(t, "go", "build", "-C", v.source, "-ldflags=-w", "-o", path, filepath.Join(testenv.Root(), "test/bench/testdata", name, "main.go"))
	})
	return path
}

const runTimeout = 10 * time.Minute

// run runs a command to its end, and returns its CPU seconds. Without stdout, the output goes to /dev/null.
func run(t *testing.T, dir string, stdout io.Writer, argv ...string) float64 {
	ctx, cancel := context.WithTimeout(t.Context(), runTimeout)
	defer cancel()
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Dir = dir
	cmd.Stderr = &stderr
	cmd.Stdout = stdout
	if Profile { // the programs in testdata read it
		cmd.Env = append(os.Environ(), "CPU_PROFILE="+profilePath(t, filepath.Base(argv[0])))
	}
	if err := cmd.Run(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, &stderr)
	}
	return (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
}

// Tail measures the command tail. It writes to /dev/null, because a pipe would add its own cost.
// So does --limit, which therefore serves only to count the bytes that the measured run must write.
func (v *Version) Tail(t *testing.T, s Source, format string) Usage {
	argv := []string{v.Executable(t), "tail", "mysql://repl:repl@" + s.Addr + "/bench?ssl-mode=DISABLED", "--format", format, "--from", s.Start.String()}
	limited := append(argv, "--limit", strconv.Itoa(s.Changes))
	if s.Changes == 1 { // the kernel's count, which includes queries, cannot show the end of so few bytes
		return Usage{Seconds: run(t, "", nil, limited...)}
	}
	saved, known := v.tailBytes.LoadOrStore(s.Dir+format, new(byteCounter))
	size := saved.(*byteCounter)
	if !known {
		run(t, "", size, limited...)
	}
	c := start(t, argv)
	defer c.stop()
	c.poll(int(*size), func() int { return int(c.sum("io", "wchar")) })
	return Usage{c.cpu(), int64(*size)}
}

type byteCounter int64

func (n *byteCounter) Write(p []byte) (int, error) {
	*n += byteCounter(len(p))
	return len(p), nil
}

// writeSinkless writes a configuration without sinks into a new directory.
func writeSinkless(t *testing.T, s Source, keys string) string {
	path := filepath.Join(t.TempDir(), "config.yaml")
	config := fmt.Sprintf(`%s
destinations: [{name: bench, source: {address: %q, user: repl, password: repl, tls: false}, tables: ["bench.*"], start: %q}]`, keys, s.Addr, s.Start)
	Check(t, os.WriteFile(path, []byte(config), 0o600))
	return path
}

// Consume measures a program that calls engine.Consume. The mode is consume or scan.
func (v *Version) Consume(t *testing.T, s Source, mode string) Usage {
	config := writeSinkless(t, s, "")
	return Usage{Seconds: run(t, filepath.Dir(config), nil, v.program(t, "consumer"), mode, strconv.Itoa(s.Changes), config)}
}

// Canal measures the Canal server and one Go client. The client's mode is fetch or parse.
func (v *Version) Canal(t *testing.T, s Source, mode string) (server, client Usage) {
	program := v.program(t, "client")
	address := testenv.FreeAddresses(t, 1)[0]
	c := start(t, []string{v.Executable(t), "run", "-c", writeSinkless(t, s, fmt.Sprintf("canal: {listen: %q}", address))})
	c.poll(1, func() int {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return 0
		}
		Check(t, conn.Close())
		return 1
	})
	var out strings.Builder
	seconds := run(t, "", &out, program, mode, strconv.Itoa(s.Changes), address)
	bytes, err := strconv.ParseInt(strings.TrimSpace(out.String()), 10, 64)
	Check(t, err)
	return Usage{c.cpu(), bytes}, Usage{seconds, bytes}
}

// Publish measures a job from its start until the broker has a message for each row.
func (j Job) Publish(t *testing.T) Usage {
	c := j.start(t)
	c.poll(j.Source.Rows, func() int { return j.published(t) })
	return Usage{c.cpu(), j.broker().storedBytes(t, j.Topics)}
}
