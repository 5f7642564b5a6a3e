package check

import (
	"os"
	"path/filepath"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// sharedFiles finds file sinks that would compete for a file's lock.
func (c *checker) sharedFiles() {
	users := map[string]string{}
	for _, d := range c.cfg.Destinations {
		for _, s := range d.Sinks {
			if s.File == nil || s.File.Path == "-" {
				continue
			}
			path, _ := filepath.Abs(s.File.Path)
			if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
				continue
			}
			if other, taken := users[path]; taken {
				c.failed(errcode.FileInUse.Errorf("sinks %s and %s/%s write to %s", other, d.Name, s.Name, path))
			}
			users[path] = d.Name + "/" + s.Name
		}
	}
}
