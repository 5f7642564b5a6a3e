//go:build bench

package rig

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
)

// Published is a data set in a topic. Its binlogmq runs until the test ends.
type Published struct {
	config, dir string
	rows        int
}

// Publish runs a job of [Binlogmq.Command] until the topic has all changes.
func (j Job) Publish(t *testing.T) Published {
	p, program := Published{rows: j.Source.Rows}, j.Program
	j.Program = func(t *testing.T, j *Job) []string {
		argv := program(t, j)
		p.config = argv[len(argv)-1]
		return argv
	}
	c := j.start(t)
	c.poll(j.Source.Changes, func() int { return j.published(t) })
	p.dir = fmt.Sprintf("/proc/%d/cwd", c.pid)
	return p
}

// Verify returns a run that measures a binary's verify command, including its startup.
func (p Published) Verify(binary string) func(*testing.T) Result {
	return func(t *testing.T) Result {
		cmd := exec.CommandContext(t.Context(), binary, "verify", "-c", p.config)
		cmd.Dir = p.dir
		out, err := cmd.CombinedOutput()
		if err != nil || !strings.Contains(string(out), fmt.Sprintf(" %d equal", p.rows)) {
			t.Fatalf("verify did not find %d equal rows (%v):\n%s", p.rows, err, out)
		}
		used := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
		cpu := used.Seconds() * 1e6 / float64(p.rows)
		t.Logf("%.2f %s", cpu, units[CPU])
		return Result{CPU: cpu}
	}
}
