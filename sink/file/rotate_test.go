package file

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/sinktest"
)

func openSink(t *testing.T, path string) *Sink {
	t.Helper()
	s, err := newSink(Options{Path: path})
	must(t, err)
	t.Cleanup(func() { must(t, s.Close(within(t))) })
	return s
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// publishOne returns the result of one message.
func publishOne(t *testing.T, s *Sink, sequence int64) error {
	t.Helper()
	r := sinktest.NewRecorder(nil)
	msgs := sinktest.Messages(r, "t", 0, sequence, 1)
	_, err := s.Publish(within(t), sink.NewSlab(msgs...))
	must(t, err)
	must(t, s.Flush(within(t)))
	_, err = r.Result(&msgs[0])
	return err
}

func TestRotation(t *testing.T) {
	for name, rotate := range map[string]func(path string) error{
		"deleted": os.Remove,
		"renamed": func(path string) error { return os.Rename(path, path+".1") },
		"replaced": func(path string) error {
			return errors.Join(os.Rename(path, path+".1"), os.WriteFile(path, nil, 0o600))
		},
		"truncated": func(path string) error { return os.Truncate(path, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "out")
			s := openSink(t, path)
			for sequence := range int64(3) {
				must(t, publishOne(t, s, sequence))
				data, err := os.ReadFile(path)
				must(t, err)
				sinktest.CheckExact(t, name, parse(t, data, "t"), []int64{sequence})
				if _, err := newSink(Options{Path: path}); !errors.Is(err, ErrInUse) {
					t.Fatalf("the file is not locked: %v", err)
				}
				must(t, rotate(path))
			}
		})
	}
}

func TestDeletedDirectory(t *testing.T) {
	dir := t.TempDir()
	s := openSink(t, filepath.Join(dir, "out"))
	must(t, os.RemoveAll(dir))
	if err := publishOne(t, s, 1); errcode.Of(err) != errcode.FileOpenFailed {
		t.Fatalf("got %v", err)
	}
	must(t, os.Mkdir(dir, 0o700))
	must(t, s.Reset(within(t)))
	must(t, publishOne(t, s, 1))
}

func TestDeletedStandardOutput(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "out"))
	must(t, err)
	defer f.Close()
	defer func(stdout *os.File) { os.Stdout = stdout }(os.Stdout)
	os.Stdout = f
	s := openSink(t, "-")
	must(t, os.Remove(f.Name()))
	if err := publishOne(t, s, 1); errcode.Of(err) != errcode.FileDeleted || !errors.As(err, new(permanentError)) {
		t.Fatalf("got %v", err)
	}
	// A parent process may capture output in a file that never had a name.
	must(t, publishOne(t, openSink(t, "-"), 1))
}
