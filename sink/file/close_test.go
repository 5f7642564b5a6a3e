package file

import (
	"context"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/binlogmq/binlogmq/test/testenv/bubble"
)

// A node that has lost its lease closes its sinks without waiting, and may get the lease back.
func TestAbortedCloseReleasesTheFile(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		aborted, cancel := context.WithCancel(t.Context())
		cancel()
		path := filepath.Join(t.TempDir(), "out")
		for range 20 {
			s, err := newSink(Options{Path: path})
			if err != nil {
				t.Fatal(err)
			}
			_ = s.Close(aborted)
			synctest.Wait()
		}
	})
}
