package factory

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta/file"
	filesink "github.com/binlogmq/binlogmq/sink/file"
	"github.com/binlogmq/binlogmq/sink/kafka"
)

// minFreeBytes is the free space that a state directory needs.
const minFreeBytes = 64 << 20

// CheckStateWritable tests whether a state directory could be created and
// written, without locking it. Other stores pass.
func CheckStateWritable(cfg *config.Config) error {
	if cfg.Meta.Shared() {
		return nil
	}
	dir := stateDirectory(cfg)
	for missing(dir) && filepath.Dir(dir) != dir {
		dir = filepath.Dir(dir)
	}
	probe, err := os.CreateTemp(dir, ".binlogmq-check-")
	if err == nil {
		err = errors.Join(probe.Close(), os.Remove(probe.Name()))
	}
	if err != nil {
		return errcode.StateAccess.Errorf("cannot write to the state directory: %w", err).WithFix("make it writable for this user, or change meta.file.directory")
	}
	if free, err := file.FreeBytes(dir); err == nil && free < minFreeBytes {
		return errcode.StateAccess.Errorf("only %d MiB are free in %s", free>>20, dir).
			WithFixf("free at least %d MiB, or stop binlogmq and move the directory with its contents", minFreeBytes>>20)
	}
	return nil
}

// OutputCleanup returns a function that removes the empty file that building a
// file sink creates. Call OutputCleanup before building the sink.
func OutputCleanup(s *config.Sink) func() {
	if s.File == nil || !missing(s.File.Path) {
		return func() {}
	}
	return func() {
		if info, err := os.Lstat(s.File.Path); err == nil && info.Mode().IsRegular() && info.Size() == 0 {
			_ = os.Remove(s.File.Path)
		}
	}
}

// OutputInUse reports whether a sink could not be built because a running
// process has locked its output.
func OutputInUse(err error) bool { return errors.Is(err, filesink.ErrInUse) }

// Transactional reports whether the sink also commits its cursor at the broker.
func Transactional(s *config.Sink) bool {
	return s.Kafka != nil && s.Kafka.Delivery == kafka.Transactional
}

func missing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}
