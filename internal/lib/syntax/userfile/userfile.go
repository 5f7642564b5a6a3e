// Package userfile reads the files that users name, up to a size limit. A wrong
// path, such as a database dump or /dev/zero, then fails at once instead of
// exhausting memory.
package userfile

import (
	"fmt"
	"io"
	"os"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Read returns the content of a file, pipe or device. More than limit bytes are
// an error with the code [errcode.ConfigFileTooLarge]. Other errors are those of
// [os.ReadFile] and have no code, so that the caller can add its own with
// [errcode.Code.Wrap].
func Read(path string, limit int64) ([]byte, error) {
	f, err := Open(path, limit)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadFrom(f, path, limit)
}

// Open is like [Read] for a caller that parses while it reads, and so limits pipes and devices itself.
func Open(path string, limit int64) (*os.File, error) {
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && info.Size() > limit {
		return nil, TooLarge(path, limit)
	}
	return os.Open(path)
}

// ReadFrom is like [Read] for an open stream. Errors call it name.
func ReadFrom(r io.Reader, name string, limit int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, limit+1))
	if err != nil {
		return nil, err
	}
	if int64(len(data)) > limit {
		return nil, TooLarge(name, limit)
	}
	return data, nil
}

// TooLarge returns the error for an input that exceeds limit bytes.
func TooLarge(name string, limit int64) error {
	return errcode.ConfigFileTooLarge.Errorf("%s is larger than the limit of %s", name, formatSize(limit)).WithFix("check that this is the right file")
}

func formatSize(n int64) string {
	switch {
	case n%(1<<20) == 0:
		return fmt.Sprintf("%d MiB", n>>20)
	case n%(1<<10) == 0:
		return fmt.Sprintf("%d KiB", n>>10)
	}
	return fmt.Sprintf("%d bytes", n)
}
