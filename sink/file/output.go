package file

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// output is the open destination. It belongs to the writer goroutine.
type output struct {
	name    string
	f       *os.File
	custom  io.Writer // Options.Stdout; then f is nil
	stdout  bool      // it is standard output, possibly under a path such as /dev/stdout
	regular bool      // a locked regular file, which can be truncated and reopened
	linked  bool      // a regular file that had a name when it was opened
	sync    bool      // writes must be synced
	size    int64     // bytes of complete lines, if regular
	synced  int64     // bytes known to be on disk, if regular
}

// openOutput opens the path, or standard output for "-".
func openOutput(opt *Options) (*output, error) {
	path := opt.Path
	if path == "-" && opt.Stdout != nil {
		return &output{name: "standard output", custom: opt.Stdout, stdout: true}, nil
	}
	o, err := openPath(opt)
	if err != nil && errcode.Of(err) == "" {
		err = errcode.FileOpenFailed.Errorf("cannot open %s: %w", path, err).WithFix("check file.path, its directory and their permissions")
	}
	return o, err
}

func openPath(opt *Options) (*output, error) {
	path := opt.Path
	if path == "-" {
		// Use a duplicate: on descriptor 1, a broken pipe kills the process.
		fd, err := unix.FcntlInt(os.Stdout.Fd(), unix.F_DUPFD_CLOEXEC, 3)
		if err != nil {
			return nil, err
		}
		o := &output{name: "standard output", f: os.NewFile(uintptr(fd), "stdout"), stdout: true}
		if info, err := o.f.Stat(); err == nil {
			o.sync = *opt.Sync && info.Mode().IsRegular()
			o.linked = isLinked(info)
		}
		return o, nil
	}
	flags := os.O_RDWR | os.O_CREATE | os.O_APPEND // it is read to find its last line
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		flags = os.O_WRONLY | syscall.O_NONBLOCK // a pipe without reader is an error, not a wait
	}
	f, err := os.OpenFile(path, flags, 0o640)
	if errors.Is(err, syscall.ENXIO) {
		return nil, noReader(path, err)
	}
	if err != nil {
		return nil, err
	}
	o := &output{name: path, f: f}
	if err := o.prepare(opt); err != nil {
		f.Close()
		return nil, err
	}
	return o, nil
}

func (o *output) prepare(opt *Options) error {
	path := opt.Path
	info, err := o.f.Stat()
	if err != nil {
		return err
	}
	if stdout, err := os.Stdout.Stat(); err == nil {
		o.stdout = os.SameFile(info, stdout)
	}
	if !info.Mode().IsRegular() {
		return nil
	}
	o.regular = true
	o.sync = *opt.Sync
	o.linked = isLinked(info)
	if err := lock(int(o.f.Fd()), opt.Probe); err != nil {
		if errors.Is(err, unix.EWOULDBLOCK) {
			return errcode.FileInUse.Errorf("%s is %w", path, ErrInUse)
		}
		return fmt.Errorf("lock: %w", err)
	}
	o.size, err = wholeLines(o.f, info.Size(), opt.ValuesOnly)
	if err != nil {
		return errcode.FileOpenFailed.Wrap(fmt.Errorf("%s: %w", path, err))
	}
	if o.size < info.Size() && !opt.Probe {
		if err := o.f.Truncate(o.size); err != nil {
			return fmt.Errorf("remove the partial line: %w", err)
		}
	}
	if o.sync {
		// The file's own entry must outlive a crash too.
		if err := o.f.Sync(); err != nil {
			return err
		}
		if err := syncDir(path); err != nil {
			return err
		}
	}
	o.synced = o.size
	return nil
}

func syncDir(path string) error {
	d, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer d.Close()
	if err := d.Sync(); err != nil && !errors.Is(err, syscall.EINVAL) { // some file systems cannot
		return fmt.Errorf("sync the directory: %w", err)
	}
	return nil
}

// wholeLines returns where the last line ends. What follows must look like
// the beginning of a line of ours.
func wholeLines(r io.ReaderAt, size int64, values bool) (int64, error) {
	const chunk = 64 << 10
	buf := make([]byte, chunk)
	end := int64(0)
	for at := size; at > 0 && end == 0; {
		n := min(at, chunk)
		at -= n
		if _, err := r.ReadAt(buf[:n], at); err != nil {
			return 0, err
		}
		if i := bytes.LastIndexByte(buf[:n], '\n'); i >= 0 {
			end = at + int64(i) + 1
		}
	}
	if end == size || values {
		return end, nil
	}
	n, err := r.ReadAt(buf[:min(size-end, int64(len(lineStart)))], end)
	if err != nil && err != io.EOF {
		return 0, err
	}
	if !bytes.HasPrefix([]byte(lineStart), buf[:n]) {
		return 0, errcode.FileForeignContent.Errorf("the file ends with another program's incomplete line at byte %d", end)
	}
	return end, nil
}

// write writes whole lines. After an error rest is what must be written again:
// everything, or for what cannot be cut, the part that is not out yet.
func (o *output) write(lines []byte) (rest []byte, err error) {
	w := o.custom
	if w == nil {
		w = o.f
	}
	n, err := w.Write(lines)
	if err == nil {
		o.size += int64(n)
		return nil, nil
	}
	if !o.regular {
		return lines[n:], err
	}
	if n > 0 {
		if cut := o.f.Truncate(o.size); cut != nil {
			return lines, &fatal{errors.Join(err, fmt.Errorf("remove the partial line: %w", cut))}
		}
	}
	return lines, err
}

// flush makes what was written durable.
func (o *output) flush() error {
	if o.sync {
		if err := o.f.Sync(); err != nil {
			// The kernel may have dropped the pages: nothing since the last sync is sure any more.
			return &fatal{err}
		}
	}
	o.synced = o.size
	return nil
}

// close closes the output. After a failure it truncates data not known to be
// durable, which will be resent. It is idempotent.
func (o *output) close(failed bool) {
	if failed && o.regular && o.size > o.synced {
		_ = o.f.Truncate(o.synced) // what remains is repeated, which at least once allows
	}
	_ = o.f.Close()
}

func noReader(path string, err error) error {
	return errcode.FileNoReader.Errorf("pipe %s has no reader: %w", path, err)
}

// writeError adds a code and a fix to the error of a write or sync.
func (o *output) writeError(err error) error {
	switch {
	case !errors.Is(err, syscall.EPIPE):
		return errcode.FileWriteFailed.Errorf("cannot write to %s: %w", o.name, err)
	case o.stdout:
		// Unlike a named pipe, a shell pipe can never get a new reader.
		return permanentError{errcode.FilePipeClosed.Errorf("the reader of standard output has exited: %w", err)}
	}
	return noReader(o.name, err)
}

// permanentError stops the sink, because Reset cannot fix it.
type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }
func (permanentError) Permanent() bool { return true }

// fatal is an error after which the output cannot be used any more.
type fatal struct{ err error }

func (f *fatal) Error() string { return f.err.Error() }
func (f *fatal) Unwrap() error { return f.err }

// canWait reports whether the error may clear by itself: a full disk or quota.
func canWait(err error) bool {
	if errors.As(err, new(*fatal)) {
		return false
	}
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.EFBIG) || errors.Is(err, syscall.EINTR) || errors.Is(err, syscall.EAGAIN)
}
