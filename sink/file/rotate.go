package file

import (
	"os"
	"syscall"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// isLinked reports a regular file that has at least one name.
func isLinked(info os.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && info.Mode().IsRegular() && stat.Nlink > 0
}

// reopenIfRotated reopens the path if it no longer names the open file.
func (o *output) reopenIfRotated(opt *Options) (reopened bool, err error) {
	if !o.linked {
		return false, nil
	}
	open, err := o.f.Stat()
	if err != nil {
		return false, o.writeError(err)
	}
	if o.stdout && !isLinked(open) {
		return false, permanentError{errcode.FileDeleted.New("standard output is a deleted file")}
	}
	if !o.regular {
		return false, nil
	}
	if named, err := os.Stat(opt.Path); err == nil && os.SameFile(open, named) {
		if size := open.Size(); size < o.size { // truncated in place, as by copytruncate
			o.size, o.synced = size, size
		}
		return false, nil
	}
	next, err := openOutput(opt)
	if err != nil {
		return false, err
	}
	o.close(false)
	*o = *next
	opt.Logger.Info("file: output was rotated or deleted; reopened", "path", opt.Path)
	return true, nil
}
