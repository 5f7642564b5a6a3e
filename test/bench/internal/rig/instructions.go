//go:build bench

package rig

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// InstructionsPerRow counts the instructions that publishing a row takes, without
// the kernel's. It saves cachegrind's profile in Out, as name.cachegrind.
//
// To subtract the startup, it updates one row and counts a run with only that change.
func (j Job) InstructionsPerRow(t *testing.T, name string) float64 {
	Check(t, os.MkdirAll(Out, 0o755))
	total := j.instructions(t, filepath.Join(Out, name+".cachegrind"))

	db, oneRow := j.Source.Connect(t), j
	db.Exec("FLUSH BINARY LOGS") // to check a start position, binlogmq reads its file up to there
	oneRow.Source.Start, oneRow.Source.Changes = db.Position(), 1
	db.Exec("UPDATE bench.orders SET price = price + 1 LIMIT 1")
	startup := oneRow.instructions(t, filepath.Join(t.TempDir(), "startup"))
	return (total - startup) / float64(j.Source.Changes)
}

// instructions runs the job under cachegrind, which writes to the file profile.
func (j Job) instructions(t *testing.T, profile string) (count float64) {
	program := j.Program
	j.Program = func(t *testing.T, j *Job) []string {
		// Spinning threads and preemption signals would make the count depend on timing. So would
		// a concurrent garbage collection, because write barriers are on for as long as it lasts.
		return append([]string{
			"env", "GOMAXPROCS=1", "GODEBUG=asyncpreemptoff=1,gcstoptheworld=1",
			"valgrind", "--tool=cachegrind", "--cache-sim=no", "--cachegrind-out-file=" + profile,
		}, program(t, j)...)
	}
	c := j.start(t)
	c.poll(j.Source.Changes, func() int { return j.published(t) })
	c.stop()
	text, err := os.ReadFile(profile)
	Check(t, err)
	_, summary, _ := strings.Cut(string(text), "\nsummary:")
	if _, err := fmt.Sscan(summary, &count); err != nil {
		t.Fatalf("%s has no summary: %v", profile, err)
	}
	return count
}
