//go:build bench

package rig

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// profilePath returns the file in Out for a CPU profile of a program that t runs.
func profilePath(t *testing.T, program string) string {
	dir := filepath.Join(Out, "profiles")
	Check(t, os.MkdirAll(dir, 0o755))
	_, subtest, _ := strings.Cut(t.Name(), "/")
	return filepath.Join(dir, strings.NewReplacer("/", "-", "#", "-").Replace(subtest)+"."+program+".prof")
}

// profile records binlogmq's CPU profile until t ends. The admin server needs a profile's length
// in advance, so this fetches short ones and merges them.
func (j *Job) profile(t *testing.T) {
	dir := t.TempDir()
	ctx, cancel := context.WithCancel(t.Context())
	var parts []string
	var wg sync.WaitGroup
	wg.Go(func() {
		for ctx.Err() == nil {
			part, err := j.Get("/debug/pprof/profile?seconds=2")
			if err != nil { // it is still starting
				time.Sleep(pollPeriod)
				continue
			}
			path := filepath.Join(dir, fmt.Sprint(len(parts)))
			if err := os.WriteFile(path, part, 0o600); err != nil {
				t.Error(err)
				return
			}
			parts = append(parts, path)
		}
	})
	t.Cleanup(func() {
		cancel()
		wg.Wait()
		if len(parts) == 0 {
			t.Log("the run ended before its first profile")
			return
		}
		Output(t, "go", append([]string{"tool", "pprof", "-proto", "-symbolize=none", "-output", profilePath(t, j.profiled)}, parts...)...)
	})
}
