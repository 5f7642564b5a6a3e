// Package scratch manages the temporary disk space of comparisons and indexes.
package scratch

import (
	"math"
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/units"
)

// LimitVariable is the environment variable that limits a process in which no sink has auto_repair.
const LimitVariable = "BINLOGMQ_TEMP_BYTES"

// LimitFromEnv returns the value of LimitVariable, or 0 if it is not set.
func LimitFromEnv() (int64, error) {
	text := os.Getenv(LimitVariable)
	if text == "" {
		return 0, nil
	}
	limit, err := units.ParseSize(text)
	if err != nil || limit < 1<<20 {
		return 0, errcode.ConfigInvalid.Errorf("%s is %q", LimitVariable, text).WithFix("set it to a size of at least 1MiB, such as 2GiB")
	}
	return limit, nil
}

// Space is the temporary disk space of a process. It leaves a tenth of the disk free.
// It is safe for concurrent use. A nil Space is unlimited.
type Space struct {
	Disk func() (free, size int64, err error) // measures the disk

	mu        sync.Mutex
	limit     int64 // 0 means that only the disk limits it
	used      int64
	directory int64 // the part of used that directories hold
}

// New returns the Space of the system's temporary directory.
func New() *Space { return &Space{Disk: measureDisk} }

func measureDisk() (free, size int64, err error) {
	var fs unix.Statfs_t
	err = unix.Statfs(os.TempDir(), &fs)
	return int64(fs.Bavail) * int64(fs.Bsize), int64(fs.Blocks) * int64(fs.Bsize), err
}

// SetLimit sets the number of bytes that all users share.
func (s *Space) SetLimit(bytes int64) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.limit = bytes
}

// Reserve takes n bytes that the caller is about to write, and reports whether they were available.
func (s *Space) Reserve(n int64) bool {
	if s == nil {
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.used+n > s.capacity() {
		return false
	}
	s.used += n
	return true
}

// Release returns bytes that Reserve took.
func (s *Space) Release(n int64) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.used -= n
}

// Free returns the bytes that are available now.
func (s *Space) Free() int64 {
	if s == nil {
		return math.MaxInt64
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.capacity() - s.used
}

// DirCapacity returns the number of bytes that all directories may hold together.
// s must not be nil.
func (s *Space) DirCapacity() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return dirShare(s.capacity())
}

// Fix says how to get more space. s must not be nil.
func (s *Space) Fix() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.limit > 0 && s.capacity() == s.limit {
		return "raise auto_repair.temp_bytes, or if no sink has auto_repair, " + LimitVariable
	}
	return "free disk space, or set TMPDIR to another writable directory (binlogmq leaves a tenth of the disk free)"
}

// dirShare leaves a part to comparisons, because directories hold their space for long.
func dirShare(capacity int64) int64 { return capacity / 4 * 3 }

// capacity includes the bytes in use.
func (s *Space) capacity() int64 {
	free, size, err := s.Disk()
	if err != nil {
		return 0
	}
	capacity := max(0, s.used+free-size/10)
	if s.limit > 0 {
		return min(capacity, s.limit)
	}
	return capacity
}

// resizeDirs records that directories have grown by n bytes, and returns how many more fit.
func (s *Space) resizeDirs(n int64) int64 {
	if s == nil {
		return math.MaxInt64
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.used += n
	s.directory += n
	// A comparison may fill all the rest. It yields at its next Reserve.
	return dirShare(s.capacity()) - s.directory
}
