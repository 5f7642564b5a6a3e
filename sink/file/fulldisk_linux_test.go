package file

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/sinktest"
)

// I3, I9: a full disk is waited for, nobody sees half a line meanwhile, and nothing is lost.
func TestFullDisk(t *testing.T) {
	dir := t.TempDir()
	if err := unix.Mount("none", dir, "tmpfs", 0, "size=256k"); err != nil {
		t.Skip("no disk of its own: ", err)
	}
	defer unix.Unmount(dir, 0)
	path, ballast := filepath.Join(dir, "out"), filepath.Join(dir, "ballast")
	if err := os.WriteFile(ballast, make([]byte, 200<<10), 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := newSink(Options{Path: path})
	if err != nil {
		t.Fatal(err)
	}
	r := sinktest.NewRecorder(nil)
	const n = 600 // of about 170 bytes
	msgs := sinktest.Messages(r, "t", 0, 1, n)
	if _, err := s.Publish(within(t), sink.NewSlab(msgs...)); err != nil {
		t.Fatal(err)
	}
	for s.Status().Err == nil {
		time.Sleep(time.Millisecond)
	}
	if err := s.Status().Err; !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	done, failed := r.Count()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if got := parse(t, data, "t"); len(got) < done || failed > 0 {
		t.Fatalf("%d lines, %d messages done, %d failed", len(got), done, failed)
	}
	if err := os.Remove(ballast); err != nil {
		t.Fatal(err)
	}
	if err := s.Flush(within(t)); err != nil {
		t.Fatal(err)
	}
	if err := s.Status().Err; err != nil {
		t.Fatal(err)
	}
	want := make([]int64, n)
	for i := range want {
		want[i] = int64(i + 1)
	}
	data, _ = os.ReadFile(path)
	sinktest.CheckExact(t, "full disk", parse(t, data, "t"), want)
	if err := s.Close(within(t)); err != nil {
		t.Fatal(err)
	}
}
