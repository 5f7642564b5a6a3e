package file

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestProbeLeavesTheFileAlone(t *testing.T) {
	path := filepath.Join(t.TempDir(), "out")
	must(t, os.WriteFile(path, []byte(lineStart), 0o600))
	probe, err := newSink(Options{Path: path, Probe: true})
	must(t, err)
	defer probe.Close(within(t))
	if data, _ := os.ReadFile(path); string(data) != lineStart {
		t.Errorf("the probe has left %q", data)
	}
	openSink(t, path)
	if _, err := newSink(Options{Path: path, Probe: true}); !errors.Is(err, ErrInUse) {
		t.Errorf("the probe does not see the writer: %v", err)
	}
}

func TestReopensDuringProbes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "out")
	ctx, cancel := context.WithCancel(t.Context())
	var probes sync.WaitGroup
	defer probes.Wait()
	defer cancel()
	probes.Go(func() {
		for ctx.Err() == nil {
			if probe, err := newSink(Options{Path: path, Sync: new(false), Probe: true}); err == nil {
				_ = probe.Close(t.Context())
			}
		}
	})
	for range testenv.ByRace(200, 2000) {
		writer, err := newSink(Options{Path: path, Sync: new(false)})
		must(t, err)
		must(t, writer.Close(t.Context()))
	}
}
